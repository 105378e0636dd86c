using Bayou.Records;
using Bayou.Storage.Disk;
using Bayou.Storage.Journal;
using Bayou.Storage.Recovery;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>Handles damage, quarantine and disk space.</summary>
public sealed partial class SiloStore
{
    /// <summary>
    /// Whether a lost part of the journal may have held the only records of groups missing from <see cref="Groups"/>. The owner must then treat an expected
    /// group that is missing as having <see cref="GroupFault.Unknown"/>. Stays true across restarts until <see cref="ConfirmGroups"/>.
    /// </summary>
    public bool MayLackGroups => Volatile.Read(ref _mayLackGroups);

    /// <summary>
    /// Whether publishes should be refused: less than <see cref="StorageOptions.AdmissionFreePercent"/> of the disk is free, or the journal has reached
    /// <see cref="StorageOptions.MaxJournalBytes"/>. Cheap enough to check for every publish. The store itself still takes writes, since acknowledgements,
    /// trims and checkpoints free space.
    /// </summary>
    public bool IsNearlyFull => _space.IsLow || _writer.IsOverBound;

    /// <inheritdoc />
    public bool IsShortOfSpace => _space.IsShort || _writer.IsOverBound;

    /// <summary>Ends the exception of <see cref="StorageOptions.HasHadPeers"/> for a store that is open. True if it held until now.</summary>
    public bool NotePeers()
    {
        var wasAlone = _segments.Policy != _policy;
        _segments.Policy = _policy;
        return wasAlone;
    }

    /// <summary>Sums up the lengths of the store's files. Any thread; blocks on the disk.</summary>
    public (long Messages, long Journal, long Ballast, long Other) MeasureFiles()
    {
        string[] others = ["CHECKPOINT.a", "CHECKPOINT.b", "IDENT.a", "IDENT.b", "import", "quarantine"];
        return (Measure(SegmentKey.RootFolder), Measure(JournalLayout.FolderName), Measure(DiskSpace.BallastPath), others.Sum(Measure));

        long Measure(string path) => _disk.LengthOf(path) is >= 0 and var length ? length : _disk.List(path).Sum(name => Measure($"{path}/{name}"));
    }

    /// <summary>Asks for a checkpoint that keeps no old journal files, if they take much space. For a store that is idle. Blocks on the disk.</summary>
    public void ShrinkJournal()
    {
        if (_disk.List(JournalLayout.FolderName).Sum(name => _disk.LengthOf($"{JournalLayout.FolderName}/{name}")) > 2 * _options.JournalFillBytes)
        {
            Volatile.Write(ref _isJournalIdle, true);
            AskForRoom();
        }
    }

    /// <summary>
    /// Confirms that the owner knows every group that this silo had, and has given a <see cref="GroupFault"/> to those that need one. Durable with the next
    /// checkpoint.
    /// </summary>
    public void ConfirmGroups() => Volatile.Write(ref _mayLackGroups, false);

    /// <summary>
    /// Removes a replica that cannot be trusted. Its segments are moved to <c>quarantine/</c>, where the store never deletes them. The group may be created
    /// again by a write with <see cref="JournalWrite.GroupCreated"/> and a new <see cref="OpenLog"/>; the old log shows readers its end and takes no
    /// appends. Called by the group's owner after its last write of the old replica, with no import under way, and not from a callback of the store. Blocks
    /// on the disk.
    /// </summary>
    /// <param name="group">The replica's group.</param>
    /// <param name="keepsFiles">False for a replica that is merely in the way of its successor: its segments are deleted instead.</param>
    public void Quarantine(GroupId group, bool keepsFiles = true)
    {
        using (Change())
        {
            var number = keepsFiles ? QuarantineFolder.NextNumber(_disk, group) : QuarantineFolder.Nowhere;
            OpenLog(group).Close();
            Append(new JournalWrite { Group = group, Quarantine = number });
            WaitFor(JournalCommand.Barrier);
            QuarantineFolder.Move(_disk, group, number);
            _segments.Files.Forget(group);
            _segments.Condemned.Pardon(group);
        }
    }

    /// <summary>
    /// Verifies about <paramref name="byteBudget"/> bytes of durable data, continuing where the last call stopped. Damaged checkpoint copies are repaired
    /// here; damaged segments are reported in <see cref="ChannelLog.Faults"/>. Reads bypass the system's cache. One thread at a time; a restart begins a
    /// new pass. The caller sets the pace: the server aims at a full pass in seven days, at no more than 8 MB/s.
    /// </summary>
    public ScrubStep Scrub(long byteBudget) => _scrubber.Step(byteBudget);

    /// <summary>
    /// Verifies all durable segments of one group in one call, with the checks of <see cref="Scrub"/>. Any thread, also during a scrub pass. Blocks on the
    /// disk.
    /// </summary>
    public ScrubStep Verify(GroupId group) =>
        new Scrubber(_segments, () => [group], DescribeToScrub, OpenLog, static () => default).Step(long.MaxValue);

    /// <summary>
    /// Carries out the channels' compaction orders, reading and writing about <paramref name="byteBudget"/> bytes; when they are done or have to wait, indexes
    /// one segment. One call at a time; the caller sets the pace. <see cref="CompactionDue"/> announces new work, and work may also be pending after a start.
    /// </summary>
    public CompactionStep Compact(long byteBudget)
    {
        CompactionStep step;

        // A quarantine must not move the folder away during a step.
        using (Change())
        {
            step = _compactor.Step(byteBudget);
        }

        var indexed = step.Bytes < byteBudget ? _indexer.Step() : default;
        return new CompactionStep(step.Bytes + indexed.Bytes, step.IsDone && indexed.IsDone);
    }

    /// <summary>Brings the files in line with the recovered state, finishing the removals and moves decided before the silo stopped.</summary>
    private void Settle(StoreRecovery recovery)
    {
        foreach (var key in recovery.Checkpoint.Condemned)
        {
            // A group that was created again may reuse the file names of its earlier replica.
            if (!recovery.Channels.TryGetValue(key.Group, out var channel) || (!key.IsFolder && !channel.Names(key)))
            {
                _segments.Condemned.Add(key);
            }
        }

        _segments.Condemned.Remove(_segments.Condemned.ToArray(), _segments.Files, isNeeded: recovery.Referenced.Contains);
        foreach (var (group, number) in recovery.Quarantined)
        {
            QuarantineFolder.Move(_disk, group, number);
        }

        foreach (var group in recovery.Replaced)
        {
            CondemnUnnamed(group, recovery.Channels.GetValueOrDefault(group));
        }

        // A group without any record may have an import in progress. Its staged files stay until the next checkpoint, in case the import resumes.
        RemoveUselessStaged(group => recovery.Replaced.Contains(group));
    }

    /// <summary>Removes staged files that no import can use any more: their group is gone, already has the segment, or has trimmed it.</summary>
    private void RemoveUselessStaged(Func<GroupId, bool> isUnknownGone)
    {
        foreach (var group in SegmentStaging.Groups(_disk).ToList())
        {
            if (_logs.TryGetValue(group, out var log))
            {
                log.Value.RemoveUselessStaged();
            }
            else if (_recovered.TryGetValue(group, out var channel))
            {
                new SegmentStaging(group, _segments).Remove(key => !channel.Lacks(key));
            }
            else if (isUnknownGone(group))
            {
                new SegmentStaging(group, _segments).Remove(_ => true);
            }
        }
    }

    /// <summary>Marks a group's unnamed files for removal: the silo may have stopped before a journaled deletion or snapshot reached the files.</summary>
    private void CondemnUnnamed(GroupId group, RecoveredChannel? channel)
    {
        foreach (var name in _disk.List(SegmentKey.FolderOf(group)))
        {
            if (SegmentKey.TryParse(group, name, out var key) && channel?.Names(key) != true)
            {
                _segments.Condemned.Add(key);
            }
        }

        if (channel is null)
        {
            _segments.Condemned.Add(new SegmentKey(group, First: 0));
        }
    }

    /// <summary>Asks for a checkpoint, since files that were given up, and the journal, keep their space until then.</summary>
    private void AskForRoom()
    {
        if (!Interlocked.Exchange(ref _isRoomWanted, true))
        {
            CheckpointDue?.Invoke();
        }
    }

    private GroupId[] GroupsToScrub() => [.. _recovered.Keys.Union(_logs.Keys).Order()];

    private ChannelManifest DescribeToScrub(GroupId group) =>
        _logs.TryGetValue(group, out var log) ? log.Value.Describe() : _recovered.GetValueOrDefault(group, RecoveredChannel.Empty).Manifest;

    private (long Bytes, int Damaged) VerifyCheckpoint()
    {
        using (Change())
        {
            return _checkpointFile.Verify();
        }
    }
}
