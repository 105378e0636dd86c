using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The clients of all servers and gateways.</summary>
internal sealed class ClientEndpoints(IClientAdministration clients)
{
    private static readonly ListOrder<ConnectedClient, ClientColumn> Order = new(
        static row => [row.Name, row.User, row.Account, row.Lang, row.Server, row.Address, .. row.Sessions],
        (ClientColumn.Name, static row => row.Sessions is [var session, ..] ? session : $"{row.Name} {row.Server} {row.Cid:d20}"),
        (ClientColumn.User, static row => row.User),
        (ClientColumn.Account, static row => row.Account),
        (ClientColumn.Lang, static row => $"{row.Lang} {row.Version}"),
        (ClientColumn.Server, static row => row.Server),
        (ClientColumn.Address, static row => row.Address),
        (ClientColumn.UptimeSeconds, static row => row.UptimeSeconds),
        (ClientColumn.PendingBytes, static row => row.PendingBytes),
        (ClientColumn.Subscriptions, static row => row.Subscriptions),
        (ClientColumn.InMsgs, static row => row.InMsgs),
        (ClientColumn.OutMsgs, static row => row.OutMsgs));

    public Task<AdminResult> CloseAsync(CloseClientRequest request) => request switch
    {
        { ServerId: { } server, Cid: { } cid } => clients.CloseAsync(server, cid, request.DryRun),
        { Cid: not null } => throw AdminRefusedException.Lacks("server_id"),
        { ClientId: { } session } when StanNames.IsClientId(ChannelKey.Parse(session).Name) => clients.CloseAsync(session, request.DryRun),
        _ => throw AdminRefusedException.Lacks("client_id"),
    };

    public async Task<ConnectionsReport> ListAsync(ClientsQuery query)
    {
        var census = await clients.ListAsync();
        var unconnected = census.Unconnected.Select(static session =>
            new ConnectedClient { ServerId = "", Server = "", Cid = 0, Account = ChannelKey.Parse(session).Account, Sessions = [session] });
        var page = Order.Select(census.Connections.Concat(unconnected).Where(client => query.Shows(client.Account)), query);
        return new ConnectionsReport
        {
            Offset = page.Offset,
            Limit = page.Limit,
            Count = page.Rows.Count,
            Total = page.Total,
            Clients = page.Rows,
            UnansweredCount = census.UnansweredCount,
        };
    }
}

public sealed record ClientsQuery : ListQuery<ClientColumn>, IAccountQuery, IAccountRequest
{
    public string? Account { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Account = account.Name };
}

public enum ClientColumn
{
    Name,
    User,
    Account,
    Lang,
    Server,
    Address,
    UptimeSeconds,
    PendingBytes,
    Subscriptions,
    InMsgs,
    OutMsgs,
}

/// <summary>The content of <c>/bayou/clients</c>.</summary>
internal sealed record ConnectionsReport : PagedReport
{
    /// <summary>A session of NATS Streaming without a connection has the cid 0.</summary>
    public required IReadOnlyList<ConnectedClient> Clients { get; init; }

    /// <summary>Servers and gateways that did not answer in time, and whose clients are missing.</summary>
    public required int UnansweredCount { get; init; }
}
