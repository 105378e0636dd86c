using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>Closes a client's session through its grain, which tells every gateway.</summary>
public sealed partial class ClientAdministration(IGrainFactory grains, TimeProvider time, ILogger<ClientAdministration> logger) : IClientAdministration
{
    public async Task<AdminResult> CloseAsync(string client, bool dryRun)
    {
        try
        {
            if (await grains.GetGrain<IMonitoringGrain>(0).GetClientAsync(new ClientId(client), withSubscriptions: false) is not { } figures
                || (!dryRun && !await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(client).CutOffAsync())))
            {
                return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Client {client} has no session." };
            }

            if (!dryRun)
            {
                LogClosed(client);
            }

            var subscriptions = figures.SubscriptionCount == 1 ? "1 subscription" : $"{figures.SubscriptionCount} subscriptions";
            return new AdminResult
            {
                Outcome = AdminOutcome.Done,
                Message = $"The session of client {client} ends, with {subscriptions} and its connection. Its durables stay.",
            };
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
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
}
