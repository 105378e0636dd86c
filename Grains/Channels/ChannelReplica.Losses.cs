using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Grains.Channels;

/// <summary>
/// A database that went back to an earlier state has lost the newest messages. Clients know some of them by their sequences, which must not be reused for other
/// messages: so these sequences are assigned again, to empty placeholders.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>Places in a batch.</summary>
    private const ulong MaxPlaces = 10_000;

    /// <summary>How many messages behind the last one are lost, at most.</summary>
    internal ulong LostCount { get; }

    /// <summary>Leaves out the sequences of what is lost, before anybody publishes. Returns them; null where there are none to leave out.</summary>
    internal async Task<SequenceRange?> LeaveOutLostAsync(CancellationToken cancellation)
    {
        // A copy goes on with what the other server has.
        if (LostCount == 0 || Mirror == MirrorStage.Copying)
        {
            return null;
        }

        var first = 0UL;
        var builder = new RecordBatchBuilder();
        for (var rest = LostCount; rest > 0 && !IsEnded;)
        {
            var count = Math.Min(rest, MaxPlaces);
            for (var i = 0UL; i < count; i++)
            {
                builder.AddSkipped();
            }

            var answer = Enqueue(new BatchBytes(builder.Build(origin: 0, batchNumber: 0)));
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
