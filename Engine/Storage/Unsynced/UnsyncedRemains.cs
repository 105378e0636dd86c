using Bayou.Records;
using Bayou.Storage.Journal;

namespace Bayou.Storage.Unsynced;

/// <summary>The files that the <see cref="UnsyncedLog"/> of an earlier start has left, which was not stopped in order.</summary>
internal sealed class UnsyncedRemains(IDisk disk)
{
    private readonly string[] _paths = [.. UnsyncedLayout.List(disk)];
    private readonly SortedDictionary<GroupId, JournalWrite> _found = [];

    /// <summary>Whether the machine may have stopped too, so that acknowledged entries may be lost.</summary>
    public bool MayLackEntries => _paths.Any(path => !UnsyncedLayout.IsWhole(path, disk.Boot));

    /// <summary>Continues the logs of the groups with the entries that follow them without a gap.</summary>
    public void Replay(JournalReplay replay, ulong seed)
    {
        foreach (var (group, entry) in _paths.SelectMany(path => UnsyncedLayout.Read(disk, path, seed)).OrderBy(static record => record.Entry.Index))
        {
            if (replay.TryContinue(group, entry))
            {
                (_found.GetValueOrDefault(group) ?? (_found[group] = new JournalWrite { Group = group })).Entries.Add(entry);
            }
        }
    }

    /// <summary>Journals the entries that were found. The files go afterwards, unless they are the sign of a loss that is not dealt with yet.</summary>
    public void Keep(Action<JournalWrite> journal)
    {
        foreach (var write in _found.Values)
        {
            journal(write);
        }

        _found.Clear();
        if (!MayLackEntries)
        {
            Remove(journal);
        }
    }

    /// <summary>Deletes the files once the journal has synced what it was given before.</summary>
    public void Remove(Action<JournalWrite> journal)
    {
        if (_paths.Length > 0)
        {
            journal(new JournalWrite { Command = JournalCommand.Barrier, Completed = _ => Array.ForEach(_paths, disk.Delete) });
        }
    }
}
