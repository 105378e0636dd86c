using Bayou.Gateway.Logins;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Sessions;
using Bayou.Hosting.Silos;
using Bayou.Records.Retries;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>
/// Closes the streaming sessions whose configured user has lost one of their channels, after a start and after each reload. A subscription is checked only
/// when it is made, and its client may be at another server or have reconnected since.
/// </summary>
internal sealed partial class DeniedSessions(
    SiloHost silo, ReloadableSettings settings, StreamingOptions streaming, TimeProvider time, ILogger<DeniedSessions> logger)
{
    /// <summary>Grain calls under way at a time.</summary>
    private const int Parallelism = 64;

    public async Task WatchAsync(CancellationToken stopping)
    {
        await WatchLoop.RunAsync(JudgeAsync, LogNotJudged, time, stopping);

        async Task<bool> JudgeAsync()
        {
            var replaced = settings.NextReplacement;
            await CloseAsync(settings.Now).WaitAsync(stopping);
            await replaced.WaitAsync(stopping);
            return false;
        }
    }

    private async Task CloseAsync(GatewaySettings now)
    {
        if (now.Options.Users.All(static user => user.Permissions.Publish.AreUnrestricted))
        {
            return;
        }

        var grains = silo.Services.GetRequiredService<IGrainFactory>();
        var read = new Dictionary<string, Task<ChannelStats?>>(StringComparer.Ordinal);
        foreach (var some in (await silo.Services.GetRequiredService<SessionDirectory>().ListAsync()).Chunk(Parallelism))
        {
            var denied = new List<(string Client, SessionState Session, string Channel)>();
            foreach (var (client, session) in some)
            {
                if (await FindDeniedAsync(client, session) is { } channel)
                {
                    denied.Add((client, session, channel));
                }
            }

            await Task.WhenAll(denied.Select(async one =>
            {
                if (await grains.GetGrain<IClientGrain>(one.Client).CloseAsync(new SessionEpoch(one.Session.Epoch)))
                {
                    LogClosed(one.Client, one.Session.User, ChannelKey.Parse(one.Channel).Name);
                }
            }));
        }

        // A session also lists the channels that it has left. One that cannot be read is taken to have the subscription still.
        async Task<string?> FindDeniedAsync(string client, SessionState session)
        {
            foreach (var channel in session.Channels.Where(IsDenied))
            {
                if (!read.TryGetValue(channel, out var stats))
                {
                    read[channel] = stats = grains.GetGrain<IMonitoringGrain>(0).GetChannelAsync(new ChannelName(channel), withSubscriptions: true);
                }

                if (await stats is not { } known || known.Subscriptions.Any(member => member.ClientId == client && !member.IsOffline))
                {
                    return channel;
                }
            }

            return session.Wildcards.Values.Select(static wildcard => wildcard.Pattern).FirstOrDefault(IsDenied);

            bool IsDenied(string name) => ChannelKey.Parse(name) is var key && now.DeniesChannel(key.Account, session.User, streaming.ClusterId, key.Name);
        }
    }

    [LoggerMessage(5123, LogLevel.Warning, "[Client:{Client}] Closed, since user {User} may no longer subscribe to {Channel}")]
    private partial void LogClosed(string client, string user, string channel);

    [LoggerMessage(5124, LogLevel.Warning, "Checking the channels of sessions against the permissions of their users failed, retrying")]
    private partial void LogNotJudged(Exception exception);
}
