using System.Collections.Concurrent;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Ends the unacknowledged messages of a consumer that were removed from its channel, to make room for others. A few unacknowledged messages are checked one by
/// one. With many, the channel reports its removals instead: a work queue removes a message with each ack. In the turns of the delivery.
/// </summary>
internal sealed class GoneMessages(IChannelView channel, ConsumerPlan plan, Action<ulong> end) : IDisposable
{
    /// <summary>Unacknowledged messages up to which looking at each is cheaper than listening to every removal.</summary>
    private const int MaxWalked = 1024;

    /// <summary>Most reported runs that are queued. Beyond that, all unacknowledged messages are checked.</summary>
    private const int MaxRuns = 64 * 1024;

    private Reports? _reports;
    private ulong _goneCount;
    private bool _isDisposed;

    public void EndAll()
    {
        if (_reports is { } reports && (reports.AreIncomplete || plan.UnacknowledgedCount <= MaxWalked / 2))
        {
            StopListening();
        }

        if (_reports is not null)
        {
            EndReported(_reports);
            return;
        }

        var last = channel.LastSequence;
        var count = last - channel.CountBetween(0, last);
        if (count != _goneCount)
        {
            // Listening begins before the walk, so that no removal falls between the two.
            _reports = plan.UnacknowledgedCount > MaxWalked && !_isDisposed ? new Reports(channel) : null;
            _goneCount = count;
            plan.FindUnacknowledged(channel.IsDeleted).ForEach(end);
        }
    }

    /// <summary>A consumer that has stopped may still be asked for its figures, but must leave no listener on the channel.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        StopListening();
    }

    private void StopListening()
    {
        _reports?.Dispose();
        _reports = null;
    }

    private void EndReported(Reports reports)
    {
        while (plan.FirstUnacknowledged is { } first && first < channel.FirstSequence)
        {
            end(first);
        }

        while (reports.TryTake(out var run))
        {
            EndIn(run);
        }
    }

    private void EndIn(SequenceRange run)
    {
        if (run.Last - run.First >= (ulong)plan.UnacknowledgedCount)
        {
            plan.FindUnacknowledged(sequence => run.First <= sequence && sequence <= run.Last).ForEach(end);
            return;
        }

        for (var sequence = run.First; sequence <= run.Last; sequence++)
        {
            if (plan.IsUnacknowledged(sequence))
            {
                end(sequence);
            }
        }
    }

    /// <summary>Runs of removed messages on their way from the channel's worker to the delivery.</summary>
    private sealed class Reports : IDisposable
    {
        private readonly ConcurrentQueue<SequenceRange> _runs = new();
        private readonly IDisposable _listening;
        private volatile bool _areIncomplete;

        public Reports(IChannelView channel)
        {
            _listening = channel.ListenForRemovals(Add);
            Interlocked.MemoryBarrier();
        }

        public bool AreIncomplete => _areIncomplete;

        public bool TryTake(out SequenceRange run) => _runs.TryDequeue(out run);

        public void Dispose() => _listening.Dispose();

        private void Add(SequenceRange run)
        {
            if (_runs.Count < MaxRuns)
            {
                _runs.Enqueue(run);
            }
            else
            {
                _areIncomplete = true;
            }
        }
    }
}
