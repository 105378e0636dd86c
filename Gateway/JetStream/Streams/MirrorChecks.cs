using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>Tells whether a mirror may answer direct gets in place of its origin in another cluster, by its progress a moment ago. Any thread.</summary>
internal sealed class MirrorChecks(IGrainFactory grains, TimeProvider time)
{
    /// <summary>The messages that a mirror may be behind; the same as in nats-server.</summary>
    private const ulong MaxLag = 10;

    private static readonly TimeSpan Life = TimeSpan.FromMilliseconds(250);

    private readonly RecentlyUsed<string, (Task<StreamStats?> Stats, long Asked)> _known = new(time);

    /// <summary>A mirror that takes longer, as while it has no leader, leaves the read to another cluster.</summary>
    private TimeSpan Timeout => CallTimes.Of(time).StepTimeout / 4;

    /// <summary>A mirror that has not heard from its absent origin since a restart answers with what it has, since no other stream knows better.</summary>
    public static bool IsCaughtUp(StreamStats? mirror, bool isOriginInReach) => mirror?.Origins is [{ Lag: <= MaxLag } origin]
        && (isOriginInReach ? origin is { LastActive: > 0, Trouble: null, IsMissing: false } : origin.LastActive > 0 || mirror.LastSequence > 0);

    public async ValueTask<bool> IsCaughtUpAsync(StreamSettings mirror, bool isOriginInReach)
    {
        if (!_known.TryGetValue(mirror.Channel, out var known) || (known.Stats.IsCompleted && time.GetElapsedTime(known.Asked) > Life))
        {
            _known.Set(mirror.Channel, known = (InspectAsync(mirror), time.GetTimestamp()));
        }

        return IsCaughtUp(await known.Stats, isOriginInReach);
    }

    private async Task<StreamStats?> InspectAsync(StreamSettings mirror)
    {
        var stats = LeaderCalls.RetryAsync(time, () => grains.GetStream(mirror.Channel).InspectAsync(new StreamQuestion()));
        stats.Ignore();
        try
        {
            return await stats.WaitAsync(Timeout, time);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return null;
        }
    }
}
