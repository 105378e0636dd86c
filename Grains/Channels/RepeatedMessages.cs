using Bayou.Records;

namespace Bayou.Grains.Channels;

/// <summary>
/// Leaves out of the batches that a leader proposes what the channel has already, or will have by then: messages whose ids came within the window. The rest of
/// a batch follows the originals in the log, so a publisher is not told of a repetition before the original is stored.
/// </summary>
internal sealed class RepeatedMessages(RecentMessages recent, TimeSpan window)
{
    /// <summary>Ids in batches that are proposed and not applied yet.</summary>
    private readonly HashSet<UInt128> _proposed = [];

    /// <summary>For how long the batches say that ids are to be remembered.</summary>
    public ushort IdSeconds { get; } = checked((ushort)window.TotalSeconds);

    /// <summary>The batch without its repetitions, to be stored at <paramref name="timestamp"/>; the same bytes if there are none.</summary>
    public Memory<byte> LeaveOut(Memory<byte> bytes, long timestamp)
    {
        var since = timestamp - (IdSeconds * 1_000_000_000L);
        var batch = ChannelReplica.Read(bytes);
        HashSet<int>? repeated = null;
        var place = 0;
        foreach (var record in batch)
        {
            if (!record.MessageId.IsEmpty && IsRepeated(RecentMessages.IdOf(record), since))
            {
                (repeated ??= []).Add(place);
            }

            place++;
        }

        return repeated is null ? bytes : batch.Without(repeated);
    }

    /// <summary>The channel itself remembers the batch from here on.</summary>
    public void OnApplied(in RecordBatch batch)
    {
        foreach (var record in batch)
        {
            _proposed.Remove(RecentMessages.IdOf(record));
        }
    }

    private bool IsRepeated(UInt128 id, long since) => recent.Contains(id, since) || !_proposed.Add(id);
}
