namespace Bayou.Storage.Journal;

/// <summary>
/// Holds the journal's bad batches until the next readable batch shows what they were. If that batch has a bad batch's number, the bad batch was never
/// finished and was dropped at an earlier start. If its number is higher, the batches in between were durable and are lost.
/// </summary>
internal sealed class JournalLosses(ulong siloSeed, JournalReplay replay, DamageLog damage, JournalPosition start)
{
    private readonly List<BadBatch> _bad = [];

    /// <summary>Position behind the last batch that was read.</summary>
    public JournalPosition Next { get; private set; } = start;

    public void Add(BadBatch bad) => _bad.Add(bad);

    /// <summary>Takes the next whole batch, and decides on the bad batches between it and the previous whole one.</summary>
    public void Follow(in BatchHeader header, string path, long offset)
    {
        if (header.Batch != Next.Batch || header.PreviousCrc != Next.PreviousCrc)
        {
            if (!_bad.Exists(bad => bad.IsCertain))
            {
                damage.Found(_bad.FindLast(bad => bad.Damage is not null)?.Damage ?? new StorageCorruptException(
                    path, offset, $"batch {header.Batch} does not follow batch {Next.Batch - 1}: batches before it are missing"));
            }

            Lose(_bad, header.Batch - Next.Batch, header.PreviousCrc);
        }

        _bad.Clear();
        Next = new JournalPosition(header.File, header.Batch + 1, header.HeaderCrc);
    }

    /// <summary>
    /// Handles the end of the journal: unfinished batches are dropped, and batches that may have been durable count as lost. The next batch gets a higher
    /// number, so that the next start sees the loss too.
    /// </summary>
    public void End()
    {
        _bad.RemoveAll(bad => !bad.MayBeLoss);
        if (_bad.Count == 0)
        {
            return;
        }

        if (_bad.FindLast(bad => !bad.IsCertain) is { } unclear)
        {
            damage.Found(unclear.Damage!);
        }

        var known = _bad.Max(bad => bad.Header?.Batch ?? 0);
        var count = Math.Max((ulong)_bad.Count, known < Next.Batch ? 0 : known - Next.Batch + 1);
        Lose(_bad, count, successor: null);
        Next = new JournalPosition(Next.File, Next.Batch + count, _bad[^1].Header?.HeaderCrc ?? 0);
        _bad.Clear();
    }

    /// <summary>Accounts for a batch that is in its place and in sequence, but whose records cannot be read.</summary>
    public void Lose(DirectoryEntry[]? directory)
    {
        if (directory is null)
        {
            replay.LoseUnknown();
        }
        else
        {
            Array.ForEach(directory, write => replay.Lose(write));
        }
    }

    /// <summary>Reports lost batches to the groups that their directories name, or to all groups if a directory cannot be read.</summary>
    private void Lose(List<BadBatch> bad, ulong count, uint? successor)
    {
        var named = new HashSet<ulong>();
        foreach (var batch in bad)
        {
            if (batch is { Header.Batch: var number, Directory: { } directory } && number >= Next.Batch && number - Next.Batch < count)
            {
                named.Add(number);
                Lose(directory);
            }
        }

        var isAllNamed = count > 0 && (ulong)named.Count == count;
        if (!isAllNamed && !(count == 1 && bad.Exists(batch => WasEmpty(batch, successor))))
        {
            replay.LoseUnknown();
        }
    }

    /// <summary>
    /// Whether the bad batch was an empty seal or roll batch, so that nothing is lost. The header of such a batch follows from its position, so its
    /// checksum can be compared with the one that the next batch names.
    /// </summary>
    private bool WasEmpty(BadBatch bad, uint? successor)
    {
        var position = Next with { File = bad.File };
        return successor == BatchEncoder.EmptyHeaderCrc(siloSeed, position, bad.Offset, BatchFlags.Seal)
            || successor == BatchEncoder.EmptyHeaderCrc(siloSeed, position, bad.Offset, BatchFlags.Roll);
    }
}
