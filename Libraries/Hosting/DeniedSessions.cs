using Bayou.Gateway.Logins;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Sessions;
using Bayou.Hosting.Silos;
using Bayou.Records;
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
    private IGrainFactory Grains => silo.Services.GetRequiredService<IGrainFactory>();

    public Task WatchAsync(CancellationToken stopping) => WatchLoop.RunAsync(() => JudgeAsync(stopping), LogNotJudged, time, stopping);

    private async Task<bool> JudgeAsync(CancellationToken stopping)
    {
        var replaced = settings.NextReplacement;
        await CloseAsync(settings.Now).WaitAsync(stopping);

        // A subscription that the former rights have allowed may still be on its way to its channel.
        if (await Task.WhenAny(replaced, Task.Delay(TimerRange.Fit(streaming.RequestTimeout), time, stopping)) != replaced)
        {
            stopping.ThrowIfCancellationRequested();
            await CloseAsync(settings.Now).WaitAsync(stopping);
            await replaced.WaitAsync(stopping);
        }

        return false;
    }

    private async Task CloseAsync(GatewaySettings now)
    {
        if (now.Options.Users.All(static user => user.Permissions.ToPublishGrant() is null))
        {
            return;
        }

        var read = new Dictionary<string, ChannelStats?>(StringComparer.Ordinal);
        var denied = new Dictionary<string, string>(StringComparer.Ordinal);
        var sessions = await silo.Services.GetRequiredService<SessionDirectory>().ListAsync();
        foreach (var (client, session) in sessions)
        {
            if (await FindDeniedAsync(now, client, session, read) is { } channel)
            {
                denied[client] = ChannelKey.Parse(channel).Name;
            }
        }

        await Grains.CloseSessionsAsync(
            sessions.Where(session => denied.ContainsKey(session.Key)), client => LogClosed(client, sessions[client].User, denied[client]));
    }

    /// <summary>A subscribed channel or pattern that the user may not have. Each channel is read once, into <paramref name="read"/>.</summary>
    private async Task<string?> FindDeniedAsync(GatewaySettings now, string client, SessionState session, Dictionary<string, ChannelStats?> read)
    {
        foreach (var channel in session.Channels.Where(IsDenied))
        {
            if (!read.TryGetValue(channel, out var stats))
            {
                read[channel] = stats = await Grains.GetGrain<IMonitoringGrain>(0).GetChannelAsync(new ChannelName(channel), withSubscriptions: true);
            }

            // A session also lists the channels that it has left. One that cannot be read is taken to have the subscription still.
            if (stats is null || stats.Subscriptions.Any(member => member.ClientId == client && !member.IsOffline))
            {
                return channel;
            }
        }

        return session.Wildcards.Values.Select(static wildcard => wildcard.Pattern).FirstOrDefault(IsDenied);

        bool IsDenied(string name) => ChannelKey.Parse(name) is var key && now.DeniesChannel(key.Account, session.User, streaming.ClusterId, key.Name);
    }

    [LoggerMessage(5123, LogLevel.Warning, "[Client:{Client}] Closed, since user {User} may no longer subscribe to {Channel}")]
    private partial void LogClosed(string client, string user, string channel);

    [LoggerMessage(5124, LogLevel.Warning, "Checking the channels of sessions against the permissions of their users failed, retrying")]
    private partial void LogNotJudged(Exception exception);
}
