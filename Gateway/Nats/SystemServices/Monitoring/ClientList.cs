using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>This server's clients, for the list of a whole cluster's clients. Any thread.</summary>
public sealed class ClientList
{
    private readonly ConnectionRegistry _registry;
    private readonly AccountTable _accounts;
    private readonly ServerIdentity _identity;
    private readonly TimeProvider _time;

    internal ClientList(ConnectionRegistry registry, AccountTable accounts, ServerIdentity identity, TimeProvider time) =>
        (_registry, _accounts, _identity, _time) = (registry, accounts, identity, time);

    /// <summary>All clients, each with the sessions on whose heartbeat inboxes it listens.</summary>
    public ConnectedClient[] List(IEnumerable<(string Client, string Account, string Inbox)> sessions)
    {
        var owned = sessions.SelectMany(session => Subscribers(session.Account, session.Inbox, isExact: true).Select(owner => (owner, session.Client)))
            .ToLookup(static session => session.owner, static session => session.Client);
        return [.. _registry.Open.Select(client => Describe(client) with { Sessions = [.. owned[client]] })];
    }

    /// <summary>The subscribers of a push consumer, or the clients that have pulled from a pull consumer.</summary>
    public ConnectedClient[] List(ReaderQuestion question) => question.Address is { } address
        ? [.. Subscribers(question.Account, address, isExact: false).Distinct().Select(Describe)]
        :
        [
            .. from client in _registry.Open
               let pulled = client.Pulls?.TimeOf(question.Account, question.Consumer)
               where pulled is not null
               select Describe(client) with { PulledSecondsAgo = (long)(Moment.ReadMonotonic(_time) - pulled.Value).TotalSeconds },
        ];

    /// <summary>Closes a connection and describes it; null if this server does not have it.</summary>
    public ConnectedClient? Close(string serverId, ulong cid, bool dryRun)
    {
        if (serverId != _identity.Id || !_registry.TryFind(cid, out var client))
        {
            return null;
        }

        if (!dryRun)
        {
            client!.CloseAfterFlush(ClosedReason.Kicked);
        }

        return Describe(client!);
    }

    private IEnumerable<ClientConnection> Subscribers(string account, string subject, bool isExact)
    {
        var bytes = Encoding.UTF8.GetBytes(subject);
        var match = _accounts.Find(account)?.Router.Tree.Match(bytes);
        return match is null ? [] : match.Plain.Concat(match.QueueGroups.SelectMany(static queue => queue.Members))
            .Where(subscription => !isExact || subscription.Subject.AsSpan().SequenceEqual(bytes))
            .Select(static subscription => subscription.Connection)
            .OfType<ClientConnection>();
    }

    private ConnectedClient Describe(ClientConnection client)
    {
        var totals = ConnectionTotals.Of(client);
        return new ConnectedClient
        {
            ServerId = _identity.Id,
            Server = _identity.Name,
            Cid = client.Id.Value,
            Name = client.Options.Name,
            User = client.Options.Login,
            Account = client.Account.Name,
            Lang = client.Options.Language,
            Version = client.Options.Version,
            Address = client.RemoteEndPoint?.ToString(),
            UptimeSeconds = (long)(Moment.ReadMonotonic(_time) - client.Statistics.Start.Monotonic).TotalSeconds,
            PendingBytes = client.PendingBytes,
            Subscriptions = client.Subscriptions.Count,
            InMsgs = totals.InMessageCount,
            OutMsgs = totals.OutMessageCount,
        };
    }
}
