using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Files whose removal was decided by a trim or a deletion, and which the last checkpoint may still name. They are removed once
/// a checkpoint without them is durable.
/// </summary>
internal sealed class CondemnedFiles(IDisk disk)
{
    private readonly Lock _gate = new();
    private readonly SortedSet<SegmentKey> _keys = new(Comparer<SegmentKey>.Create(Compare));

    /// <summary>Called for each file, under the lock of its channel: it must be short.</summary>
    public Action? Added { get; set; }

    public void Add(SegmentKey key)
    {
        lock (_gate)
        {
            _keys.Add(key);
        }

        Added?.Invoke();
    }

    /// <summary>Cancels a file's removal, because a new file takes its name and must not be deleted in its place.</summary>
    public void Pardon(SegmentKey key)
    {
        lock (_gate)
        {
            _keys.Remove(key);
            _keys.Remove(new SegmentKey(key.Group, First: 0));
        }
    }

    /// <summary>Cancels all removals for a group whose files have been moved away.</summary>
    public void Pardon(GroupId group)
    {
        lock (_gate)
        {
            _keys.RemoveWhere(key => key.Group == group);
        }
    }

    /// <summary>All condemned files, sorted by group, with each group's folder last.</summary>
    public SegmentKey[] ToArray()
    {
        lock (_gate)
        {
            return [.. _keys];
        }
    }

    /// <summary>Deletes the files, except those pardoned meanwhile. Returns the bytes freed by channels that are deleted entirely.</summary>
    /// <param name="keys">The files.</param>
    /// <param name="files">Closes them.</param>
    /// <param name="isNeeded">Whether the journal refers to a file, which then stays condemned until the next call.</param>
    public long Remove(IReadOnlyList<SegmentKey> keys, OpenFiles files, Func<SegmentKey, bool> isNeeded)
    {
        var ended = keys.Where(static key => key.IsFolder).Select(static key => key.Group).ToHashSet();
        var bytes = 0L;
        foreach (var key in keys)
        {
            lock (_gate)
            {
                if (isNeeded(key) || !_keys.Remove(key))
                {
                    continue;
                }

                if (key.IsFolder)
                {
                    disk.DeleteEmptyDirectory(SegmentKey.FolderOf(key.Group));
                }
                else
                {
                    bytes += ended.Contains(key.Group) ? Math.Max(0, disk.LengthOf(key.Path)) : 0;
                    disk.Delete(key.IndexPath);
                    disk.Delete(key.Path);

                    // A late reader may have opened it again. A new file of this name must not be given that handle.
                    files.Forget(key);
                }
            }
        }

        return bytes;
    }

    private static int Compare(SegmentKey one, SegmentKey other)
    {
        var byGroup = one.Group.CompareTo(other.Group);

        // Minus one puts the folder, whose first sequence is 0, behind all files.
        return byGroup != 0 ? byGroup : (unchecked(one.First - 1), one.Generation).CompareTo((unchecked(other.First - 1), other.Generation));
    }
}
