using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>
/// Remembers the pulls that were passed on to a leader in another process, and ends them with <c>409 Leadership Change</c> if that leader is lost. Any thread.
/// </summary>
/// <remarks>
/// After the loss of any server, a consumer's leader is asked for how long it has led: a pull that was taken earlier is not with it. Deliveries do not pass
/// here, so a pull that has ended gets the status too while its inbox has a subscriber.
/// </remarks>
internal sealed class PassedPulls(IGrainFactory grains, ChannelClient channels, InternalPublishers replies, TimeProvider time, CancellationToken stopping)
{
    /// <summary>Room for a consumer with a small <c>max_waiting</c>, whose refused pulls would push out those that wait.</summary>
    private const int LeastRoom = 512;

    /// <summary>Questions in a row, while the answers are too slow to tell which leader has taken a pull.</summary>
    private const int MaxQuestions = 3;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A pull is kept for so long after its expiry, which a leader that has fallen silent does not announce. It is also the time that the subscription to
    /// its inbox has to arrive from another server.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    /// <summary>How often a leader is asked without cause: the consumer may be deleted, or a loss may have gone unnoticed here.</summary>
    private static readonly TimeSpan RoutinePause = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<(ChannelName Channel, string Consumer), Watch> _watches = [];
    private readonly long _start = time.GetTimestamp();
    private volatile bool _isWatching;

    /// <summary>The consumers and pulls that take memory, for tests.</summary>
    internal (int Consumers, int Pulls) Count
    {
        get
        {
            lock (_gate)
            {
                return (_watches.Count, _watches.Values.Sum(static watch => watch.Pulls.Count));
            }
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <inheritdoc cref="ChannelClient.PullAsync"/>
    public Task<bool> PassAsync(ChannelName channel, string consumer, PullOrder order, long maxWaiting)
    {
        var mayWait = order.HasToWait || order.Expires > TimeSpan.Zero;
        if (mayWait && _isWatching)
        {
            lock (_gate)
            {
                // The client would take the status of an earlier pull on this inbox for that of the new one.
                _watches.GetValueOrDefault((channel, consumer))?.Pulls.Remove(order.Inbox);
            }
        }

        return mayWait && !channels.IsLedHere(channel) ? RememberAsync(channel, consumer, order, maxWaiting) : channels.PullAsync(channel, consumer, order);
    }

    private async Task<bool> RememberAsync(ChannelName channel, string consumer, PullOrder order, long maxWaiting)
    {
        var lossCount = channels.LossCount;
        if (!await channels.PullAsync(channel, consumer, order))
        {
            return false;
        }

        var (now, room) = (Now, (int)Math.Clamp(maxWaiting, LeastRoom, int.MaxValue));
        lock (_gate)
        {
            if (!_watches.TryGetValue((channel, consumer), out var watch))
            {
                _watches[(channel, consumer)] = watch = new Watch { LossCount = lossCount, Answered = now, Swept = now };
            }

            watch.Pulls[order.Inbox] = new Pull(now, order.Expires > TimeSpan.Zero ? now + order.Expires : TimeSpan.MaxValue);
            if (watch.Pulls.Count / 2 >= room)
            {
                // Most of these have ended. Those with a subscription of their own, and then the newest, are the likeliest to wait.
                watch.Remove(watch.Pulls.OrderByDescending(pull => (replies.HasSubscriber(pull.Key), pull.Value.Taken)).Skip(room));
            }

            if (!_isWatching)
            {
                _isWatching = true;
                _ = WatchAsync();
            }
        }

        return true;
    }

    /// <summary>Runs for as long as a pull is remembered.</summary>
    private async Task WatchAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            await Task.Delay(Tick, time, stopping);
            var due = new List<(ChannelName Channel, string Consumer, Watch Watch)>();
            lock (_gate)
            {
                var (now, lossCount) = (Now, channels.LossCount);
                foreach (var (key, watch) in _watches)
                {
                    var isInDoubt = watch.LossCount != lossCount;
                    if (now - watch.Swept >= Grace)
                    {
                        watch.Swept = now;
                        watch.Remove(watch.Pulls.Where(pull => (!isInDoubt && pull.Value.Expiry < now - Grace)
                            || (pull.Value.Taken < now - Grace && !replies.IsHeard(Encoding.UTF8.GetBytes(pull.Key)))));
                    }

                    if (watch.Pulls.Count == 0)
                    {
                        _watches.Remove(key);
                    }
                    else if (now >= watch.NextTry && (isInDoubt || now - watch.Answered >= RoutinePause))
                    {
                        watch.NextTry = TimeSpan.MaxValue;
                        due.Add((key.Channel, key.Consumer, watch));
                    }
                }

                if (_watches.Count == 0)
                {
                    _isWatching = false;
                    return;
                }
            }

            due.ForEach(one => _ = CheckAsync(one.Channel, one.Consumer, one.Watch));
        }
    }

    private async Task CheckAsync(ChannelName channel, string consumer, Watch watch)
    {
        var lossCount = channels.LossCount;
        var asking = EndLostAsync(channel, consumer, watch, followsLoss: lossCount != watch.LossCount);
        asking.Ignore();

        // A question that has gone to the lost server may stay open for long. A late answer still ends its pulls.
        await asking.WaitAsync(CallTimes.Of(time).StepTimeout, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (asking.IsCompletedSuccessfully)
            {
                (watch.LossCount, watch.Answered, watch.FailingSince, watch.NextTry) = (lossCount, Now, null, Now);
            }
            else
            {
                // The pauses grow with the outage: short during a failover, long for a stream whose servers stay away.
                watch.FailingSince ??= Now;
                watch.NextTry = Now + TimeSpan.FromTicks(Math.Min((Now - watch.FailingSince.Value).Ticks / 8, Grace.Ticks));
            }
        }
    }

    private async Task EndLostAsync(ChannelName channel, string consumer, Watch watch, bool followsLoss)
    {
        var isUnsure = true;
        for (var i = 0; isUnsure && i < MaxQuestions; i++)
        {
            var asked = Now;
            var found = (await grains.GetStream(channel.Value).InspectConsumersAsync(consumer))?.FirstOrDefault();
            if ((found is null ? TimeSpan.Zero : found.Group?.Reign) is not { } reign)
            {
                return;
            }

            // The leader has read its clock at some time between the question and the answer.
            var (earliest, latest) = (asked - reign, Now - reign);
            List<string> lost;
            lock (_gate)
            {
                lost = watch.Remove(watch.Pulls.Where(pull => pull.Value.Taken < earliest));
                isUnsure = watch.Pulls.Values.Any(pull => pull.Taken < latest);
            }

            // A consumer that was deleted has told its pulls. One that has ended with its server has not.
            if (found is not null || followsLoss)
            {
                lost.ForEach(inbox => replies.SendWithHeaders(inbox, ConsumerStatus.LeadershipChange, payload: []));
            }
        }
    }

    private readonly record struct Pull(TimeSpan Taken, TimeSpan Expiry);

    /// <summary>The pulls of one consumer.</summary>
    private sealed class Watch
    {
        /// <summary>The newest pull of each inbox.</summary>
        public Dictionary<string, Pull> Pulls { get; } = [];

        /// <summary>The losses of servers that these pulls are known to have outlived.</summary>
        public int LossCount { get; set; }

        public TimeSpan Answered { get; set; }

        public TimeSpan Swept { get; set; }

        public TimeSpan? FailingSince { get; set; }

        /// <summary>The earliest time for the next question; never while an answer is awaited.</summary>
        public TimeSpan NextTry { get; set; }

        /// <summary>Forgets pulls, and returns their inboxes.</summary>
        public List<string> Remove(IEnumerable<KeyValuePair<string, Pull>> pulls)
        {
            List<string> inboxes = [.. pulls.Select(static pull => pull.Key)];
            inboxes.ForEach(inbox => Pulls.Remove(inbox));
            return inboxes;
        }
    }
}
