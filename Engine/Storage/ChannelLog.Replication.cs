using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// Sends segments to other replicas and imports theirs. Committed data are the same bytes on every replica, so a longer file of the same name contains the
/// shorter one. The last checkpoint therefore stays readable whichever of the two files a crash leaves behind.
/// </summary>
public sealed partial class ChannelLog
{
    private SegmentImport? _import;

    /// <summary>True between the end of an import and its installation.</summary>
    private bool _isInstalling;

    /// <summary>True while an import or repair is being planned. Staged files and segments must not change meanwhile.</summary>
    private bool _isPlanning;

    /// <summary>Whether an import or repair is under way, or an import awaits installation. No other can begin meanwhile.</summary>
    public bool IsImporting
    {
        get
        {
            lock (_gate)
            {
                return _import is not null;
            }
        }
    }

    /// <summary>
    /// Writes buffered batches to the operating system and returns the channel's manifest, so <see cref="TryRead"/> can serve every byte that the manifest
    /// names. Called on the appending thread, the manifest is at the applied index.
    /// </summary>
    public ChannelManifest Describe()
    {
        lock (_gate)
        {
            WriteTail();
            return Manifest();
        }
    }

    /// <summary>
    /// Fills <paramref name="buffer"/> with bytes of a segment named in a manifest of this channel. False if the segment has been trimmed or compacted, so
    /// a newer manifest is needed. Throws <see cref="StorageCorruptException"/> if the local bytes are damaged.
    /// </summary>
    public bool TryRead(ulong segmentFirst, long offset, Span<byte> buffer, ulong generation = 0)
    {
        ChannelSegment? segment;
        lock (_gate)
        {
            segment = _segments.Find(candidate => candidate.Key == new SegmentKey(Group, segmentFirst, generation));
            if (segment is null)
            {
                return false;
            }

            ArgumentOutOfRangeException.ThrowIfNegative(offset);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(offset + buffer.Length, segment.Written, nameof(offset));
            if (segment.Fault is { } fault && offset < fault.Offset + fault.Length && fault.Offset < offset + buffer.Length)
            {
                throw new StorageCorruptException(segment.Key.Path, fault.Offset, fault.Reason);
            }
        }

        try
        {
            if (_services.Files.Read(segment.Key, buffer, offset) == buffer.Length)
            {
                return true;
            }

            throw new StorageCorruptException(segment.Key.Path, offset, "the file is shorter than what was written to it");
        }
        catch (Exception e) when (e is StorageCorruptException or FileNotFoundException)
        {
            var damage = e as StorageCorruptException ?? new StorageCorruptException(segment.Key.Path, 0, "the file is missing");
            return NoteFault(segment, damage) ? throw damage : false;
        }
    }

    /// <summary>
    /// Starts importing a newer version of the channel from other replicas. Bytes that this silo already has are kept; the rest is
    /// <see cref="SegmentImport.Missing"/>. Readers and appends continue. One import or repair at a time. Blocks on the disk. Throws
    /// <see cref="InvalidDataException"/> if a local segment differs from the manifest's (the replicas have diverged), and
    /// <see cref="InvalidOperationException"/> if the manifest is older than the channel. An owner that uses <see cref="PlanFrames"/> must journal its
    /// unapplied entries again before the import is prepared.
    /// </summary>
    public SegmentImport BeginImport(ChannelManifest manifest)
    {
        ArgumentNullException.ThrowIfNull(manifest);
        ChannelManifest own;
        lock (_gate)
        {
            RequireNewer(manifest);
            RequireNoImport();
            WriteTail();
            own = Manifest();
            (_isPlanning, _underWay) = (true, null);
        }

        return Begin(staging => new SegmentImport(this, manifest, own, staging.PlanImport(manifest, own, Faults)));
    }

    /// <summary>
    /// Starts replacing damaged segments with another replica's, whose <paramref name="manifest"/> may be older or newer. Ranges that are damaged here and
    /// intact on that replica are <see cref="SegmentImport.Missing"/>. <see cref="SegmentImport.Complete"/> removes them from <see cref="Faults"/>.
    /// Otherwise like <see cref="BeginImport"/>.
    /// </summary>
    public SegmentImport BeginRepair(ChannelManifest manifest)
    {
        ArgumentNullException.ThrowIfNull(manifest);
        List<SegmentInfo> damaged;
        lock (_gate)
        {
            RequireNoImport();
            WriteTail();
            damaged = [.. _segments.Where(segment => segment.Fault is not null).Select(segment => segment.ToInfo())];
            (_isPlanning, _underWay) = (true, null);
        }

        return Begin(staging => new SegmentImport(this, manifest, replaced: null, staging.PlanRepair(manifest, damaged, HasRunOf)));
    }

    /// <summary>
    /// Switches the channel to a completed import. Call it once the snapshot that names the import is durable in the journal. Segments that the manifest
    /// does not name are given up, as by a trim.
    /// </summary>
    public void Install(ChannelManifest manifest)
    {
        ArgumentNullException.ThrowIfNull(manifest);
        lock (_gate)
        {
            if (!_isInstalling || !manifest.Equals(_import!.Manifest))
            {
                throw new InvalidOperationException($"No import of this manifest has been completed in group {Group}.");
            }

            _services.Tails.Remove(ClearTail());
            _writer.Forget();
            _segments.Clear();
            _segments.AddRange(manifest.Segments.Select(info => ChannelSegment.From(Group, info)));
            _orders.Clear();
            _orders.AddRange(manifest.Orders);
            (_first, _last, _lastLogIndex) = (manifest.FirstSequence, manifest.LastSequence, manifest.LastLogIndex);
            _kept = OldestStored;
            (_import, _isInstalling) = (null, false);
            CondemnUnnamed();
            RemoveStaged();
            _knowsIndexes = false;
            WantIndexes();
        }

        if (manifest.Orders.Count > 0)
        {
            _services.Ordered(Group);
        }
    }

    internal void Complete(SegmentImport import)
    {
        lock (_gate)
        {
            RequireCurrent(import);

            // The file with the early frames may be replaced.
            _early = null;
            if (!import.IsRepair)
            {
                RequireNewer(import.Manifest);
                if (HasOutgrown(import))
                {
                    throw new InvalidOperationException(
                        $"Group {Group} went on to message {_last}, into segments that its import had found complete. It has to begin again.");
                }

                WriteTail();
                _isInstalling = true;
            }
        }

        foreach (var segment in import.Staged)
        {
            if (import.IsRepair)
            {
                Repair(segment);
            }
            else
            {
                Replace(segment);
            }
        }

        _services.Disk.SyncDirectory(SegmentKey.RootFolder);
        if (import.Staged.Count > 0)
        {
            _services.Disk.SyncDirectory(SegmentKey.FolderOf(Group));
        }

        if (import.IsRepair)
        {
            new SegmentStaging(Group, _services).Remove(_ => false);
            End(import);
        }
    }

    /// <summary>
    /// Syncs the whole disk, which covers both the staged files and the kept segments that were never synced. Also waits for the entries that the owner has
    /// journaled again, since their early frames may be about to be replaced.
    /// </summary>
    internal void SyncStaged()
    {
        _services.WaitForJournal();
        _services.Disk.SyncAll();
    }

    internal void End(SegmentImport import)
    {
        lock (_gate)
        {
            if (_import == import)
            {
                (_import, _isInstalling) = (null, false);
            }
        }
    }

    internal void RemoveUselessStaged()
    {
        lock (_gate)
        {
            if (_import is null && !_isPlanning && !_isDeleted)
            {
                var channel = new RecoveredChannel(Manifest(), Faults);
                new SegmentStaging(Group, _services).Remove(key => !channel.Lacks(key));
            }
        }
    }

    internal void RemoveStaged() => new SegmentStaging(Group, _services).Remove(_ => true);

    /// <summary>Plans the import outside the lock, because planning reads whole segments.</summary>
    private SegmentImport Begin(Func<SegmentStaging, SegmentImport> plan)
    {
        try
        {
            var import = plan(new SegmentStaging(Group, _services));
            lock (_gate)
            {
                RequireNoImport();
                return _import = import;
            }
        }
        finally
        {
            lock (_gate)
            {
                _isPlanning = false;
            }
        }
    }

    private ChannelManifest Manifest() => new(_first, _last, _lastLogIndex, [.. _segments.Select(segment => segment.ToInfo())], _orders);

    private bool HasRunOf(ulong first, ulong last)
    {
        lock (_gate)
        {
            return RunOf(first, last) is not null;
        }
    }

    private void Replace(StagedSegment staged)
    {
        lock (_gate)
        {
            _services.Condemned.Pardon(staged.Key);
            _services.Disk.CreateDirectory(SegmentKey.FolderOf(Group));
            _services.Disk.Rename(staged.Key.StagedPath, staged.Key.Path);

            // Only after the rename, or a reader could open the old file again.
            _services.Files.Forget(staged.Key);
        }
    }

    /// <summary>Repairs one segment. A sealed segment is replaced; the active segment still takes appends, so it is patched in place.</summary>
    private void Repair(StagedSegment staged)
    {
        if (!staged.Info.IsSealed)
        {
            using (var rental = _services.Files.Rent(staged.Key, create: true))
            {
                staged.CopyTo(rental.File);
                rental.File.Sync();
            }

            _services.Disk.Delete(staged.Key.StagedPath);
        }

        lock (_gate)
        {
            var segment = _segments.Find(candidate => candidate.Key == staged.Key);
            if (segment is null && staged.Info.IsSealed && RunOf(staged.Info.First, staged.Info.Last) is { } run)
            {
                // The other replica has compacted these segments, which this one cannot do while they are damaged.
                Replace(staged);
                var replaced = ReplaceRun(run, staged.Info, deadBytes: 0);
                _orders.RemoveAll(order => order.Generation <= staged.Info.Generation && order.First >= staged.Info.First && order.Last <= staged.Info.Last);
                _services.Compacted(Group, false, replaced);
                return;
            }

            if (segment is null || segment.IsSealed != staged.Info.IsSealed)
            {
                return;
            }

            if (segment.IsSealed)
            {
                Replace(staged);
                segment.Hash = staged.Info.Hash;
            }
            else
            {
                // The index lacks what was unreadable when it was built: drop it, so that it is rebuilt from the whole file.
                WriteTail();
                segment.Index = null;
                _writer.Forget();
            }

            if (segment.Fault is { } fault && fault.Offset + fault.Length <= staged.Info.Length)
            {
                segment.Fault = null;
            }
        }
    }

    /// <summary>Marks every segment file that the manifest does not name for removal, including leftovers of an interrupted import.</summary>
    private void CondemnUnnamed()
    {
        var named = _segments.Select(segment => segment.Key).ToHashSet();
        foreach (var name in _services.Disk.List(SegmentKey.FolderOf(Group)))
        {
            if (SegmentKey.TryParse(Group, name, out var key) && !named.Contains(key))
            {
                _services.Files.Forget(key);
                _services.Condemned.Add(key);
            }
        }
    }

    private void RequireNewer(ChannelManifest manifest)
    {
        if (_isDeleted || manifest.LastSequence < _last || manifest.FirstSequence < _first || manifest.LastLogIndex < _lastLogIndex)
        {
            throw new InvalidOperationException(
                $"Group {Group} holds messages {_first}..{_last} at log index {_lastLogIndex}; "
                + $"{manifest.FirstSequence}..{manifest.LastSequence} at {manifest.LastLogIndex} is no newer version of it.");
        }
    }

    /// <summary>Whether appends since the import began may have written to local files that the import relies on.</summary>
    internal bool HasOutgrown(SegmentImport import)
    {
        lock (_gate)
        {
            if (_last == import.Replaced!.LastSequence)
            {
                return false;
            }

            var staged = import.Staged.Select(segment => segment.Key.First).ToHashSet();
            return import.Manifest.Segments.Any(segment =>
                !(segment.Last <= import.Replaced.LastSequence && segment.IsSealed) && !staged.Contains(segment.First));
        }
    }

    private void RequireNoImport()
    {
        if (_import is not null)
        {
            throw new InvalidOperationException($"An import or repair of group {Group} is under way.");
        }
    }

    private void RequireCurrent(SegmentImport import)
    {
        if (_import != import)
        {
            throw new InvalidOperationException($"The import of group {Group} has ended.");
        }
    }
}
