using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>
/// Groups that the store recovered and no replica has claimed: groups that the metadata on this silo does not know yet, or whose replica is elsewhere now.
/// Their data are not removed; checkpoints carry them over unchanged.
/// </summary>
internal sealed class UnclaimedGroups(ISiloStore store)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<GroupId, RecoveredGroup> _groups = store.Groups.ToDictionary(group => group.Group);

    /// <summary>Whether any unclaimed group is a channel.</summary>
    public bool HasChannels
    {
        get
        {
            lock (_gate)
            {
                return _groups.Keys.Any(static group => group != GroupId.Metadata);
            }
        }
    }

    /// <summary>A stand-in for a group whose data the store may have lost entirely.</summary>
    public static RecoveredGroup Lost(GroupId group) => new()
    {
        Group = group,
        HardState = default,
        AppliedIndex = 0,
        AppliedTerm = 0,
        State = default,
        Entries = [],
        Fault = GroupFault.Unknown,
    };

    /// <summary>Finds a recovered group that has not been claimed; null if there is none.</summary>
    public RecoveredGroup? Find(GroupId group)
    {
        lock (_gate)
        {
            return _groups.GetValueOrDefault(group);
        }
    }

    /// <summary>Claims a group, which works only once; null if the store has no data for it.</summary>
    public RecoveredGroup? Claim(GroupId group)
    {
        lock (_gate)
        {
            return _groups.Remove(group, out var recovered) ? recovered : null;
        }
    }

    /// <summary>Takes back a group that was claimed too early.</summary>
    public void Return(RecoveredGroup group)
    {
        lock (_gate)
        {
            _groups.Add(group.Group, group);
        }
    }

    /// <summary>
    /// Removes the remains of deleted channels that the silo could not remove before it stopped. <paramref name="isDeleted"/> asks the metadata that the store
    /// recovered, so a later start also knows of these deletions.
    /// </summary>
    public void RemoveDeleted(Func<GroupId, bool> isDeleted)
    {
        lock (_gate)
        {
            foreach (var group in _groups.Keys.Where(isDeleted).ToList())
            {
                _groups.Remove(group);
                store.OpenLog(group).Delete();
                store.Append(new JournalWrite { Group = group, GroupDeleted = true });
            }
        }
    }

    public void CaptureInto(ICheckpoint checkpoint, GroupId group)
    {
        lock (_gate)
        {
            if (!_groups.TryGetValue(group, out var recovered))
            {
                // The group was deleted a moment ago. The store does not complete a checkpoint that lacks a group for any other reason.
                return;
            }

            var again = new JournalWrite { Group = group };
            again.Entries.AddRange(recovered.Entries);
            if (again.Entries.Count > 0)
            {
                store.Append(again);
            }

            checkpoint.Add(new GroupCheckpoint
            {
                Group = group,
                HardState = recovered.HardState,
                AppliedIndex = recovered.AppliedIndex,
                AppliedTerm = recovered.AppliedTerm,
                State = recovered.State,
                Fault = recovered.Fault,
            });
        }
    }
}
