using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>
/// Files whose removal was decided by a trim or a deletion, and which the last checkpoint may still name. They are removed once
/// a checkpoint without them is durable, and no backup has them pinned.
/// </summary>
internal sealed class CondemnedFiles(IDisk disk)
{
    private readonly Lock _gate = new();
    private readonly SortedSet<SegmentKey> _keys = new(Comparer<SegmentKey>.Create(Compare));

    /// <summary>The number of pins on each file.</summary>
    private readonly Dictionary<SegmentKey, int> _pins = [];

    /// <summary>Files that a checkpoint would have removed but for a pin.</summary>
    private readonly HashSet<SegmentKey> _overdue = [];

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
            _overdue.Remove(key);
            _overdue.Remove(new SegmentKey(key.Group, First: 0));
        }
    }

    /// <summary>Cancels all removals for a group whose files have been moved away.</summary>
    public void Pardon(GroupId group)
    {
        lock (_gate)
        {
            _keys.RemoveWhere(key => key.Group == group);
            _overdue.RemoveWhere(key => key.Group == group);
        }
    }

    /// <summary>Keeps files on the disk, whether or not they are condemned, until <see cref="Unpin"/>.</summary>
    public void Pin(SegmentKey[] files)
    {
        lock (_gate)
        {
            foreach (var key in files)
            {
                _pins[key] = _pins.GetValueOrDefault(key) + 1;
            }
        }
    }

    public void Unpin(SegmentKey[] files)
    {
        var isDue = false;
        lock (_gate)
        {
            foreach (var key in files)
            {
                if (--_pins[key] == 0)
                {
                    _pins.Remove(key);
                    isDue |= _keys.Contains(key);
                }
            }
        }

        if (isDue)
        {
            Added?.Invoke();
        }
    }

    /// <summary>Whether any of these files is condemned.</summary>
    public bool HasAnyOf(SegmentKey[] files)
    {
        lock (_gate)
        {
            return Array.Exists(files, _keys.Contains);
        }
    }

    /// <summary>Whether only a pin has kept a file, so that the last checkpoint is known not to name it.</summary>
    public bool IsOverdue(SegmentKey key)
    {
        lock (_gate)
        {
            return _overdue.Contains(key);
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
                if (isNeeded(key) || !_keys.Contains(key))
                {
                    continue;
                }

                if (_pins.ContainsKey(key))
                {
                    _overdue.Add(key);
                    continue;
                }

                _keys.Remove(key);
                _overdue.Remove(key);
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
