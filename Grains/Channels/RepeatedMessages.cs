using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Channels;

/// <summary>
/// Removes duplicates from the batches that a leader proposes: messages whose ids were stored or proposed within the window. The rest of a batch follows the
/// originals in the log, so a publisher is not told of a duplicate before the original is stored.
/// </summary>
internal sealed class RepeatedMessages(RecentMessages recent, TimeSpan window)
{
    /// <summary>Ids in batches that are proposed and not applied yet.</summary>
    private readonly HashSet<Hash128> _proposed = [];

    /// <summary>How long ids are remembered, as stamped into the batches.</summary>
    public ushort IdSeconds { get; } = checked((ushort)window.TotalSeconds);

    /// <summary>The batch without its repetitions, to be stored at <paramref name="timestamp"/>; the same bytes if there are none.</summary>
    public Memory<byte> LeaveOut(Memory<byte> bytes, long timestamp)
    {
        var batch = LoggedBatch.Read(bytes);
        HashSet<int>? repeated = null;
        var place = 0;
        foreach (var record in batch)
        {
            if (Contains(record, timestamp))
            {
                (repeated ??= []).Add(place);
            }
            else
            {
                Add(record);
            }

            place++;
        }

        return repeated is null ? bytes : batch.Without(repeated);
    }

    /// <summary>Whether a message, to be stored at <paramref name="timestamp"/>, repeats an earlier one.</summary>
    public bool Contains(in Record record, long timestamp) => !record.MessageId.IsEmpty && Hash128.Of(record.MessageId) is var id
        && (_proposed.Contains(id) || recent.Contains(id, timestamp - (IdSeconds * 1_000_000_000L)));

    /// <summary>Notes the id of a message that is proposed. That of a refused one must stay free for its retry.</summary>
    public void Add(in Record record)
    {
        if (!record.MessageId.IsEmpty)
        {
            _proposed.Add(Hash128.Of(record.MessageId));
        }
    }

    /// <summary>Forgets the ids of an applied batch, which the channel's state remembers from now on.</summary>
    public void OnApplied(in RecordBatch batch)
    {
        foreach (var record in batch)
        {
            _proposed.Remove(Hash128.Of(record.MessageId));
        }
    }
}
