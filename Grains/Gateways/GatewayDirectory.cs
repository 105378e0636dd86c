using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Gateways;

/// <summary>Finds gateways for the grains of this silo.</summary>
public sealed partial class GatewayDirectory(IGrainFactory grains, TimeProvider time, ILogger<GatewayDirectory> logger, ILocalGateway? local = null)
{
    /// <summary>How long the registration of a gateway holds. A gateway renews it several times within this.</summary>
    internal static readonly TimeSpan Lease = TimeSpan.FromSeconds(5);

    private volatile IGatewayObserver? _remote;

    /// <summary>The gateway in this process; null if there is none.</summary>
    public ILocalGateway? Local => local;

    /// <summary>
    /// How long the end of a session waits for gateways that do not answer. Short, because a new client with the same id has to wait for that end.
    /// </summary>
    private TimeSpan Timeout => CallTimes.Of(time).StepTimeout * 0.15;

    /// <summary>Pause between two attempts to notify a gateway.</summary>
    private TimeSpan Pause => CallTimes.Of(time).JobPause / 4;

    /// <summary>A gateway that reaches every client: the one in this process, if there is one. Null if there is none at all.</summary>
    public ValueTask<IGatewayObserver?> FindAsync() =>
        (local?.Current ?? _remote) is { } known ? new(known) : FindRemoteAsync();

    /// <summary>Forgets a gateway that did not answer, so that the next search looks for another.</summary>
    public void Forget(IGatewayObserver gateway)
    {
        if (_remote == gateway)
        {
            _remote = null;
        }
    }

    /// <summary>Forgets the remote gateway after this server's silo was replaced, since the old silo's references no longer work.</summary>
    public void ForgetAll() => _remote = null;

    /// <summary>
    /// Completed once no reachable gateway takes publishes for the session any more. The other gateways stop when their leases run out, and each is told as
    /// soon as it can be reached: it may be cut off, or the registry may have restarted and not know it yet.
    /// </summary>
    public async Task EndSessionAsync(SessionInfo session)
    {
        // Run outside the calling grain's turns: the grain may be deactivated before the last lease expires.
#pragma warning disable RS0030 // The simulation of replicas does not run this, and a world has the pool.
        var telling = Task.Run(() => TellAllAsync(session));
#pragma warning restore RS0030
        if (await telling.EndsWithinAsync(Timeout, time))
        {
            await telling;
        }
    }

    /// <summary>Asks every gateway, and counts those that do not answer. Without the registry, only the gateway in this process is asked.</summary>
    public async Task<(IReadOnlyList<T> Answers, int UnansweredCount)> AskAllAsync<T>(Func<IGatewayObserver, Task<T>> ask)
    {
        var list = await TryAsync(() => grains.GetGrain<IGatewayRegistryGrain>(0).ListAsync());
        var asked = list is [var known] ? known.Gateways : local?.Current is { } own ? [own] : [];
        var answers = await Task.WhenAll(asked.Select(gateway => TryAsync(() => ask(gateway))));
        return ([.. answers.SelectMany(static answer => answer)], answers.Count(static answer => answer is []) + (list is [] ? 1 : 0));

        // A gateway of an earlier version does not know the question, and Orleans may have no exception of its own for that.
        async Task<TAnswer[]> TryAsync<TAnswer>(Func<Task<TAnswer>> call)
        {
            try
            {
                return [await call()];
            }
            catch (Exception exception)
            {
                LogNotAnswered(exception);
                return [];
            }
        }
    }

    private async ValueTask<IGatewayObserver?> FindRemoteAsync()
    {
        var list = await grains.GetGrain<IGatewayRegistryGrain>(0).ListAsync();
#pragma warning disable RS0030 // The simulation of replicas does not run this, and a world has seeded chance.
        return _remote = list.Gateways.Count > 0 ? list.Gateways[Chance.Random.Next(list.Gateways.Count)] : null;
#pragma warning restore RS0030
    }

    private async Task TellAllAsync(SessionInfo session)
    {
        var begun = time.GetTimestamp();
        var told = new HashSet<IGatewayObserver>();
        while (true)
        {
            var list = await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IGatewayRegistryGrain>(0).ListAsync());
            var waiting = list.Gateways.Where(gateway => !told.Contains(gateway)).ToList();
            var answers = await Task.WhenAll(waiting.Select(gateway => TryTellAsync(gateway, session)));
            told.UnionWith(waiting.Where((_, place) => answers[place]));
            if (list.CompleteIn <= TimeSpan.Zero && Array.TrueForAll(answers, static isTold => isTold))
            {
                return;
            }

            if (time.GetElapsedTime(begun) >= Lease)
            {
                // A gateway that was unreachable for this long could not renew its lease either.
                LogNotTold(session.Client.Value);
                return;
            }

            await Task.Delay(Pause, time);
        }
    }

    private static async Task<bool> TryTellAsync(IGatewayObserver gateway, SessionInfo session)
    {
        try
        {
            await gateway.EndSessionAsync(session);
            return true;
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return false;
        }
    }

    [LoggerMessage(2107, LogLevel.Debug, "Gateway was not told that the session of client {Client} ended; its lease has expired")]
    private partial void LogNotTold(string client);

    [LoggerMessage(2119, LogLevel.Debug, "Gateway did not answer a question about its clients")]
    private partial void LogNotAnswered(Exception exception);
}
