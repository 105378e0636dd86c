using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The clients of all servers and gateways.</summary>
internal sealed class ClientEndpoints(IClientAdministration clients)
{
    private static readonly ListOrder<ConnectedClient> Order = new(
        static row => [row.Name, row.User, row.Account, row.Lang, row.Server, row.Address, .. row.Sessions],
        ("name", static row => row.Sessions is [var session, ..] ? session : $"{row.Name} {row.Server} {row.Cid:d20}"),
        ("user", static row => row.User),
        ("account", static row => row.Account),
        ("lang", static row => $"{row.Lang} {row.Version}"),
        ("server", static row => row.Server),
        ("address", static row => row.Address),
        ("uptime_seconds", static row => row.UptimeSeconds),
        ("pending_bytes", static row => row.PendingBytes),
        ("subscriptions", static row => row.Subscriptions),
        ("in_msgs", static row => row.InMsgs),
        ("out_msgs", static row => row.OutMsgs));

    /// <summary>Maps <c>GET /bayou/clients</c> and <c>POST /bayou/clients/close</c>.</summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/clients", ListAsync);
        responder.MapAction<CloseClientRequest>(endpoints, "/bayou/clients/close", request => request switch
        {
            { ServerId: { } server, Cid: { } cid } => clients.CloseAsync(server, cid, request.DryRun),
            { Cid: not null } => AdministrationResponder.Missing("server_id"),
            { ClientId: { } session } when ChannelKey.Parse(session).Name is var id && StanNames.IsClientId(id) => clients.CloseAsync(session, request.DryRun),
            _ => AdministrationResponder.Missing("client_id"),
        });
    }

    private async Task<ConnectionsReport> ListAsync(IQueryCollection query)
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

/// <summary>The content of <c>/bayou/clients</c>.</summary>
internal sealed record ConnectionsReport : PagedReport
{
    /// <summary>A session of NATS Streaming without a connection has the cid 0.</summary>
    public required IReadOnlyList<ConnectedClient> Clients { get; init; }

    /// <summary>Servers and gateways that did not answer in time, and whose clients are missing.</summary>
    public required int UnansweredCount { get; init; }
}
