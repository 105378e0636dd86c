using Bayou.Records;
using Bayou.Storage.Journal;

namespace Bayou.Storage;

/// <summary>A checkpoint in progress. The journal continues in a new file; the old files are released when <see cref="Complete"/> returns.</summary>
public sealed class Checkpoint : ICheckpoint
{
    private readonly SiloStore _store;
    private readonly Dictionary<GroupId, DirtyGroup> _dirty;
    private readonly Dictionary<GroupId, CheckpointGroup> _added = [];
    private readonly Lock _gate = new();

    internal Checkpoint(SiloStore store, Dictionary<GroupId, DirtyGroup> dirty, JournalPosition start)
    {
        _store = store;
        _dirty = dirty;
        Start = start;
        DirtyGroups = [.. dirty.Where(pair => !pair.Value.Deleted).Select(pair => pair.Key).Order()];
    }

    /// <inheritdoc/>
    public IReadOnlyList<GroupId> DirtyGroups { get; }

    internal JournalPosition Start { get; }

    internal IReadOnlyDictionary<GroupId, DirtyGroup> Dirty => _dirty;

    internal IReadOnlyDictionary<GroupId, CheckpointGroup> Added => _added;

    /// <inheritdoc/>
    public void Add(GroupCheckpoint group)
    {
        ArgumentNullException.ThrowIfNull(group);
        var manifest = _store.ManifestOf(group.Group);
        lock (_gate)
        {
            if (!_dirty.ContainsKey(group.Group))
            {
                throw new ArgumentException($"Group {group.Group} has nothing to check in.", nameof(group));
            }

            _added[group.Group] = new CheckpointGroup(group, manifest, RecordBytes: 0);
        }
    }

    /// <summary>
    /// Makes the checkpoint durable and releases the journal before it. Throws <see cref="InvalidOperationException"/>, changing nothing, if a dirty group
    /// was not added (unless it was deleted meanwhile) or has not journaled its unapplied entries again. Blocks on the disk.
    /// </summary>
    public void Complete() => _store.Complete(this);
}

/// <param name="Group">The state that the group's owner supplied.</param>
/// <param name="Channel">The group's messages at the same log index.</param>
/// <param name="RecordBytes">Size of the group's record in the checkpoint file.</param>
internal sealed record CheckpointGroup(GroupCheckpoint Group, ChannelManifest Channel, int RecordBytes);
