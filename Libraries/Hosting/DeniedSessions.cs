using Bayou.Gateway.Logins;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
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

        foreach (var (client, session) in await silo.Services.GetRequiredService<SessionDirectory>().ListAsync())
        {
            var denied = session.Channels.Concat(session.Wildcards.Values.Select(static wildcard => wildcard.Pattern)).Select(ChannelKey.Parse)
                .Where(channel => now.DeniesChannel(channel.Account, session.User, streaming.ClusterId, channel.Name))
                .Select(static channel => channel.Name).FirstOrDefault();
            var grains = silo.Services.GetRequiredService<IGrainFactory>();
            if (denied is not null && await grains.GetGrain<IClientGrain>(client).CloseAsync(new SessionEpoch(session.Epoch)))
            {
                LogClosed(client, session.User, denied);
            }
        }
    }

    [LoggerMessage(5123, LogLevel.Warning, "[Client:{Client}] Closed, since user {User} may no longer subscribe to {Channel}")]
    private partial void LogClosed(string client, string user, string channel);

    [LoggerMessage(5124, LogLevel.Warning, "Checking the channels of sessions against the permissions of their users failed, retrying")]
    private partial void LogNotJudged(Exception exception);
}
