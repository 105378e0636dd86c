using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A database that went back to an earlier state has lost the newest messages. Clients know some of them by their sequences, which must not be reused for other
/// messages: so these sequences are assigned again, to empty placeholders.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>Most placeholders in one batch.</summary>
    private const ulong MaxPlaces = 10_000;

    /// <summary>Upper bound for the number of messages lost after the last stored one.</summary>
    internal ulong LostCount { get; }

    /// <summary>Fills the sequences of lost messages with placeholders, before any client publishes. Returns the range; null if nothing was filled.</summary>
    internal async Task<SequenceRange?> LeaveOutLostAsync(CancellationToken cancellation)
    {
        // A mirror copies the lost messages from the other server again.
        if (LostCount == 0 || Mirror == MirrorStage.Copying)
        {
            return null;
        }

        var first = 0UL;
        var builder = new RecordBatchBuilder(Encryption);
        for (var rest = LostCount; rest > 0 && !IsEnded && !IsStopped;)
        {
            var count = Math.Min(rest, MaxPlaces);
            for (var i = 0UL; i < count; i++)
            {
                builder.AddSkipped();
            }

            var answer = Enqueue(new BatchBytes(builder.Build(producerId: 0, batchNumber: 0)));
            Run();
            if (await answer is { Error: null } given)
            {
                first = first == 0 ? given.FirstSequence : first;
                rest -= count;
            }
            else
            {
                await Task.Delay(_services.Options.Tick, _services.Time, cancellation);
            }
        }

        return first == 0 ? null : new SequenceRange(first, first + LostCount - 1);
    }
}
