using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>Lists and closes clients: a session through its grain, which tells every gateway, and a connection at the gateway that has it.</summary>
public sealed partial class ClientAdministration(IGrainFactory grains, GatewayDirectory gateways, TimeProvider time, ILogger<ClientAdministration> logger)
    : IClientAdministration
{
    public async Task<ClientCensus> ListAsync(ReaderQuestion? question = null)
    {
        var sessions = question is null ? await grains.GetGrain<IMonitoringGrain>(0).GetHeartbeatInboxesAsync() : [];
        var (answers, unanswered) = await gateways.AskAllAsync(gateway => gateway.ListClientsAsync(sessions, question));
        var connections = answers.SelectMany(static clients => clients).ToList();
        return new ClientCensus(connections, [.. sessions.Keys.Except(connections.SelectMany(static client => client.Sessions))], unanswered);
    }

    public async Task<GatewayTroubles[]> ListGatewayTroublesAsync() => (await grains.GetGrain<IGatewayRegistryGrain>(0).ListAsync()).Troubles ?? [];

    public async Task<AdminResult> CloseAsync(string serverId, ulong cid, bool dryRun)
    {
        var (answers, unanswered) = await gateways.AskAllAsync(gateway => gateway.CloseClientAsync(serverId, cid, dryRun));
        if (answers.OfType<ConnectedClient>().FirstOrDefault() is not { } client)
        {
            return unanswered == 0
                ? new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Server {serverId} has no connection {cid}." }
                : new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"The result for connection {cid} is unknown: a server did not answer." };
        }

        if (!dryRun)
        {
            LogConnectionClosed(cid, client.Server);
        }

        return new AdminResult
        {
            Outcome = AdminOutcome.Done,
            Message = $"The connection from {client.Address} to server {client.Server} is closed. Most clients connect again by themselves.",
        };
    }

    public async Task<AdminResult> CloseAsync(string client, bool dryRun)
    {
        try
        {
            if (await grains.GetGrain<IMonitoringGrain>(0).GetClientAsync(new ClientId(client), withSubscriptions: false) is not { } stats
                || (!dryRun && !await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client).CutOffAsync())))
            {
                var hint = client.All(char.IsAsciiDigit) ? " A connection is named SERVER_ID:CID, as in the list of clients." : "";
                return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Client {client} has no session.{hint}" };
            }

            if (!dryRun)
            {
                LogClosed(client);
            }

            var subscriptions = stats.SubscriptionCount == 1 ? "1 subscription" : $"{stats.SubscriptionCount} subscriptions";
            return new AdminResult
            {
                Outcome = AdminOutcome.Done,
                Message = $"The session of client {client} ends, with {subscriptions} and its connection. Its durables stay.",
            };
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return new AdminResult
            {
                Outcome = AdminOutcome.Unavailable,
                Message = $"The result for client {client} is unknown: {exception.Message} Repeat the command; it changes nothing that is done.",
            };
        }
    }

    [LoggerMessage(2214, LogLevel.Information, "Session of client {Client} closed by an operator")]
    private partial void LogClosed(string client);

    [LoggerMessage(2229, LogLevel.Information, "Connection cid:{Cid} of server {Server} closed by an operator")]
    private partial void LogConnectionClosed(ulong cid, string server);
}
