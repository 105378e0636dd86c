using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.Replicas;

/// <summary>
/// The channels that backups, snapshots and moves have pinned on this silo. A pin keeps disk space, so it ends when its backup has been idle for a while, has
/// run for a day, or the disk is nearly full. Pins are in no log, and end with the process. Any thread, unless said otherwise.
/// </summary>
internal sealed class BackupPins(ReplicaServices services, IReadOnlyList<ReplicaWorker> workers, ChannelRegistry channels) : IDisposable
{
    /// <summary>Any client may ask for snapshots. Beyond this number of pinned ones, they read the stream as it changes.</summary>
    private const int MaxSnapshots = 256;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Leaves room for a late timer within the 100 ms that publishers may have to wait.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(80);

    /// <summary>Pauses with less time between them share one limit, since the same publish may wait for both.</summary>
    private static readonly TimeSpan PublishersTurn = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan LongestLife = TimeSpan.FromDays(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Backup> _backups = new(StringComparer.Ordinal);
    private volatile Pause? _pause;
    private TimeSpan _longestWait;
    private ITimer? _checks;

    /// <summary>Whether this silo's channels stand still for a backup.</summary>
    public bool IsPausing => _pause is { Workers.IsOver: false };

    /// <summary>The longest time for which pauses have held publishers up at a stretch.</summary>
    public TimeSpan LongestWait
    {
        get
        {
            lock (_gate)
            {
                return _pause is { } last && last.Wait > _longestWait ? last.Wait : _longestWait;
            }
        }
    }

    /// <summary>The number of backups and snapshots that this silo knows of.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _backups.Count;
            }
        }
    }

    /// <summary>
    /// On the channel's worker: pins a channel whose newest state is here. A call that arrives after the pause of its round changes nothing, since the backup
    /// may be reading by then.
    /// </summary>
    /// <param name="backup">The backup's id.</param>
    /// <param name="round">Counts the backup's tries to find a moment, from 1.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="hasStopped">Whether faults have stopped the channel, so that no later term can change it.</param>
    public void Pin(string backup, int round, ChannelReplica channel, bool hasStopped)
    {
        Backup known;
        lock (_gate)
        {
            known = Use(backup);
        }

        if (round > known.PausedRound)
        {
            Put(known, channel, hasStopped);
        }
    }

    /// <summary>On the channel's worker: pins a channel for a snapshot or a round of a move, unless there are too many.</summary>
    public void PinSnapshot(string snapshot, ChannelReplica channel)
    {
        if (Count < MaxSnapshots)
        {
            Pin(snapshot, round: 1, channel, hasStopped: false);
        }
    }

    /// <summary>The state of a pinned channel; null if the pin has ended or was never here.</summary>
    public BatchBytes? FindState(string backup, GroupId group) => Find(backup, group) is { } pin ? new BatchBytes(pin.State) : null;

    /// <summary>Null if the pin has ended or cannot be read.</summary>
    public async Task<BatchBytes?> ReadBatchesAsync(string backup, GroupId group, ulong first, ulong last, int targetBytes) =>
        await ReadAsync(backup, group, pin => pin.ReadBatches(first, last, targetBytes)) is { } batches ? new BatchBytes(batches) : null;

    /// <summary>Reads on for a snapshot or a move, and ends its pin with the last message. Null if the pin has ended or cannot be read.</summary>
    /// <param name="snapshot">The id of the pin.</param>
    /// <param name="group">The channel's group.</param>
    /// <param name="after">The last sequence that was read.</param>
    /// <param name="complete">Adds to an excerpt, and may end it earlier.</param>
    public async Task<StreamExcerpt?> ReadExcerptAsync(string snapshot, GroupId group, ulong after, Func<StreamExcerpt, StreamExcerpt>? complete = null)
    {
        var hasMore = false;
        var excerpt = await ReadAsync(snapshot, group, pin =>
        {
            var read = pin.ReadExcerpt(after);
            var completed = complete?.Invoke(read) ?? read;
            hasMore = read.PendingCount > 0 || completed.Last < read.Last;
            return completed;
        });
        if (!hasMore)
        {
            Release(snapshot);
        }

        return excerpt;
    }

    /// <summary>Notes that a backup is at work. Always true.</summary>
    public bool Keep(string backup)
    {
        lock (_gate)
        {
            Use(backup);
            return true;
        }
    }

    /// <summary>The same, for the silo through which the backup reads. True when it is time to tell the other silos.</summary>
    public bool KeepAndIsDue(string backup)
    {
        lock (_gate)
        {
            var known = Use(backup);
            var isDue = services.Now - known.ToldAt >= IdleTimeout.Ticks / 8;
            known.ToldAt = isDue ? services.Now : known.ToldAt;
            return isDue;
        }
    }

    /// <summary>Ends the pins of a backup; false if it is not known.</summary>
    public bool Release(string backup)
    {
        lock (_gate)
        {
            if (!_backups.Remove(backup, out var known))
            {
                return false;
            }

            known.IsReleased = true;
            known.Pins.Values.ToList().ForEach(static pin => pin.Channel.Dispose());
            if (_backups.Count == 0)
            {
                _checks?.Dispose();
                _checks = null;
            }

            return true;
        }
    }

    /// <summary>
    /// Stops this silo's channels until <see cref="Resume"/>, or for <see cref="LongestPause"/>, and moves the backup's pins up to that state. Returns all
    /// replicas of this silo; null if that took too long, or other pauses have used up the time.
    /// </summary>
    public async Task<PausedReplica[]?> PauseAsync(string backup, int round)
    {
        WorkerPause pause;
        Backup known;
        lock (_gate)
        {
            known = Use(backup);
            var waited = _pause is { } last && last.Workers.TimeSinceEnd < PublishersTurn ? last.Wait : TimeSpan.Zero;
            if (round <= known.PausedRound || IsPausing || waited >= LongestPause)
            {
                return null;
            }

            (known.PausedRound, _longestWait) = (round, LongestWait);
            pause = new WorkerPause(services.Time, LongestPause - waited);
            _pause = new Pause(backup, round, pause, waited);
        }

        var found = new List<PausedReplica>[workers.Count];
        var isPaused = await pause.BeginAsync(workers, worker => found[worker.Number] = Refresh(known, worker, pause));
        return isPaused ? [.. found.SelectMany(static replicas => replicas)] : null;
    }

    /// <summary>Ends a pause. True if it has lasted until now.</summary>
    public bool Resume(string backup, int round) => _pause is { } last && (last.Backup, last.Round) == (backup, round) && last.Workers.End();

    public void Dispose()
    {
        lock (_gate)
        {
            _pause?.Workers.End();
            _backups.Keys.ToList().ForEach(backup => Release(backup));
            _checks?.Dispose();
        }
    }

    /// <summary>Finds a pin, and counts that as a use.</summary>
    private PinnedChannel? Find(string backup, GroupId group)
    {
        lock (_gate)
        {
            return _backups.ContainsKey(backup) ? Use(backup).Pins.GetValueOrDefault(group)?.Channel : null;
        }
    }

    private async Task<T?> ReadAsync<T>(string backup, GroupId group, Func<PinnedChannel, T> read)
        where T : class
    {
        try
        {
            return Find(backup, group) is { } pin ? await services.Scheduler.ReadAsync(() => read(pin)) : null;
        }
        catch (IOException)
        {
            // The caller reads the channel as it is now. If the damage is there too, that read reports it and starts its repair.
            return null;
        }
    }

    /// <summary>On a worker that is about to stop: moves the pins of its channels up. The result counts only if the pause lasts.</summary>
    private List<PausedReplica> Refresh(Backup backup, ReplicaWorker worker, WorkerPause pause)
    {
        var (found, changed) = (new List<PausedReplica>(worker.Replicas.Count), new List<(ChannelReplica Channel, HeldPin Pin)>());
        foreach (var replica in worker.Replicas)
        {
            if (channels.Find(replica.Group) is not { } channel || channel.Replica != replica)
            {
                continue;
            }

            // A replica that no longer leads may lack what its successor has done.
            var pin = FindHeld(backup, replica.Group);
            var term = pin is null ? 0 : pin.HasStopped ? ulong.MaxValue : replica.IsLeading ? replica.Term : 0;
            if (term > 0 && !pin!.IsCurrent(channel))
            {
                changed.Add((channel, pin));
            }

            found.Add(new PausedReplica(replica.Group.Value, replica.Term, term, channel.LastSequence > 0));
        }

        // A pin cannot be interrupted, so each begins only if its last one would fit into the time that is left. The slowest comes first and always begins:
        // one that was slow by chance is then measured again, and does not stand in the way of every pause.
        foreach (var (place, (channel, pin)) in changed.OrderByDescending(static one => one.Pin.Duration).Index())
        {
            if (!pause.HasTimeFor(place == 0 ? TimeSpan.Zero : pin.Duration))
            {
                break;
            }

            Put(backup, channel, pin.HasStopped);
        }

        return found;
    }

    private HeldPin? FindHeld(Backup backup, GroupId group)
    {
        lock (_gate)
        {
            return backup.Pins.GetValueOrDefault(group);
        }
    }

    /// <summary>On the channel's worker.</summary>
    private void Put(Backup backup, ChannelReplica channel, bool hasStopped)
    {
        var (former, begun) = (FindHeld(backup, channel.Group), services.Now);
        var isKept = former?.IsCurrent(channel) == true;
        var pin = isKept ? former! with { HasStopped = hasStopped } : new HeldPin(channel.Pin(), hasStopped, new TimeSpan(services.Now - begun));
        lock (_gate)
        {
            if (backup.IsReleased)
            {
                pin.Channel.Dispose();
                return;
            }

            backup.Pins[channel.Group] = pin;
        }

        if (!isKept)
        {
            former?.Channel.Dispose();
        }
    }

    /// <summary>Under the lock.</summary>
    private Backup Use(string backup)
    {
        if (!_backups.TryGetValue(backup, out var known))
        {
            _backups[backup] = known = new Backup { BegunAt = services.Now, ToldAt = services.Now };
            _checks ??= services.Time.CreateTimer(static pins => ((BackupPins)pins!).Check(), this, CheckInterval, CheckInterval);
        }

        known.UsedAt = services.Now;
        return known;
    }

    private void Check()
    {
        lock (_gate)
        {
            var now = services.Now;
            var isFull = services.Store.IsNearlyFull;
            foreach (var (id, backup) in _backups.ToList())
            {
                // A pin that keeps no file from being removed costs no space, and a backup of a full server is worth having.
                if (now - backup.UsedAt > IdleTimeout.Ticks || now - backup.BegunAt > LongestLife.Ticks
                    || (isFull && backup.Pins.Values.Any(static pin => pin.Channel.KeepsSpace)))
                {
                    Release(id);
                }
            }
        }
    }

    /// <summary>A pin, with the time that the worker needed to make it.</summary>
    private sealed record HeldPin(PinnedChannel Channel, bool HasStopped, TimeSpan Duration)
    {
        /// <summary>Whether a new pin would be no better. The state of a channel that has been deleted no longer goes with its files.</summary>
        public bool IsCurrent(ChannelReplica channel) => Channel.AppliedIndex == channel.Replica.AppliedIndex || channel.IsEnded;
    }

    /// <summary>A pause, with the length of those that came right before it.</summary>
    private sealed record Pause(string Backup, int Round, WorkerPause Workers, TimeSpan WaitedBefore)
    {
        public TimeSpan Wait => WaitedBefore + Workers.Length;
    }

    /// <summary>Times are those of <see cref="ReplicaServices.Now"/>.</summary>
    private sealed class Backup
    {
        public Dictionary<GroupId, HeldPin> Pins { get; } = [];

        public required long BegunAt { get; init; }

        public long UsedAt { get; set; }

        public long ToldAt { get; set; }

        public int PausedRound { get; set; }

        public bool IsReleased { get; set; }
    }
}
