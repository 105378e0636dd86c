using Bayou.Storage;

namespace Bayou.Replication.Peers;

/// <summary>
/// Tracks which silos are alive, from their heartbeats and the state of the links. Groups ask here about their leader's silo instead of exchanging heartbeats
/// of their own. Pure: time is an argument, in ticks of 100 ns from any fixed origin. A silo that was never heard of is neither alive nor suspected. Any
/// thread.
/// </summary>
internal sealed class PeerLiveness(TimeSpan suspectAfter)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<SiloNumber, Peer> _peers = [];
    private long _lookedAt;
    private int _lossCount;

    /// <summary>The length of a <see cref="LeaderLease"/>: shorter than a promise, the suspicion timeout, by more than clocks drift in that time.</summary>
    public TimeSpan Lease { get; } = suspectAfter * 0.7;

    /// <summary>How long no other leader can exist after a leader was last sure to be the only one.</summary>
    public TimeSpan Grace { get; } = suspectAfter * 0.3;

    /// <summary>How often a silo was taken for dead, or found to have restarted.</summary>
    public int LossCount => Volatile.Read(ref _lossCount);

    public bool IsAlive(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) && peer.IsAlive;
        }
    }

    /// <summary>Whether the silo was heard once, and is now taken for dead.</summary>
    public bool IsDead(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) && peer is { IsAlive: false } && peer.Heard != SiloStart.None;
        }
    }

    /// <summary>The newest start known of a silo: heard, or noted by the cluster; none if there is none.</summary>
    public SiloStart StartOf(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) ? peer.Newest : SiloStart.None;
        }
    }

    /// <summary>A peer's newest known start, and the start of this silo that the peer knows.</summary>
    public (SiloStart Known, SiloStart Told) StartsFor(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) ? (peer.Newest, peer.Told) : default;
        }
    }

    /// <summary>
    /// Whether a frame must be ignored because it comes from an earlier start, or from an outdated copy of the sender's directory. A newer start counts once it
    /// says that it <paramref name="follows"/> the known start.
    /// </summary>
    public bool IsStale(SiloNumber silo, SiloStart start, SiloStart follows)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) && peer.IsStale(start, follows);
        }
    }

    /// <summary>Records which start of this silo a peer says it knows.</summary>
    public void OnTold(SiloNumber silo, SiloStart own)
    {
        lock (_gate)
        {
            PeerOf(silo).Told = own;
        }
    }

    /// <summary>
    /// Records a start of a silo that the cluster has noted: older starts no longer count, whether this process has heard the noted one or not. Of two starts
    /// with the same epoch, the noted one wins.
    /// </summary>
    public void Raise(SiloNumber silo, SiloStart noted)
    {
        lock (_gate)
        {
            var peer = PeerOf(silo);
            if (!peer.Newest.IsNewerThan(noted))
            {
                peer.Newest = noted;
            }
        }
    }

    /// <summary>
    /// A frame of <paramref name="silo"/> arrived. If the silo has restarted since it was last heard, it no longer leads any of its groups, however fast it
    /// came back.
    /// </summary>
    public HeardStart OnHeard(SiloNumber silo, SiloStart start, SiloStart follows, long now)
    {
        lock (_gate)
        {
            var peer = PeerOf(silo);
            if (peer.IsStale(start, follows))
            {
                return HeardStart.Same;
            }

            var heard = peer.Heard == start ? HeardStart.Same : peer.Heard == SiloStart.None ? HeardStart.First : HeardStart.Newer;
            if (heard == HeardStart.Newer)
            {
                peer.Sent = 0;
                _lossCount++;
            }

            peer.Newest = start;
            peer.Heard = start;
            peer.LastHeard = now;
            peer.IsAlive = true;
            return heard;
        }
    }

    /// <summary>Records a send time, by the peer's clock.</summary>
    public void OnSent(SiloNumber silo, long sent)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(silo, out var peer) && sent > peer.Sent)
            {
                peer.Sent = sent;
            }
        }
    }

    /// <summary>The latest send time received from a silo, by that silo's clock; 0 if there is none.</summary>
    public long EchoFor(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) ? peer.Sent : 0;
        }
    }

    /// <summary>Records how far a silo's wall clock, as sent in its heartbeat, is ahead of ours.</summary>
    public void OnClock(SiloNumber silo, TimeSpan ahead)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(silo, out var peer))
            {
                peer.ClockAhead = ahead;
            }
        }
    }

    /// <summary>
    /// The link to a silo broke and reconnecting failed, so it counts as dead without waiting for the timeout. True if it was alive until now.
    /// </summary>
    public bool OnLinkDown(SiloNumber silo)
    {
        lock (_gate)
        {
            var isNews = _peers.TryGetValue(silo, out var peer) && peer.IsAlive;
            if (isNews)
            {
                peer!.IsAlive = false;
                _lossCount++;
            }

            return isNews;
        }
    }

    /// <summary>For how long a silo has not been heard; null if it never was.</summary>
    public TimeSpan? SilenceOf(SiloNumber silo, long now)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) && peer.Heard != SiloStart.None ? new TimeSpan(Math.Max(1, now - peer.LastHeard)) : null;
        }
    }

    /// <summary>For how long a silo had not been heard at the last <see cref="Suspect"/>; for ever if it was never heard.</summary>
    public TimeSpan SilenceOf(SiloNumber silo)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(silo, out var peer) && peer.Heard != SiloStart.None ? new(_lookedAt - peer.LastHeard) : TimeSpan.MaxValue;
        }
    }

    /// <summary>Discounts the time by which this silo was late: it could not listen meanwhile, so that time does not count as the peers' silence.</summary>
    public void Excuse(TimeSpan lateness, long now)
    {
        lock (_gate)
        {
            foreach (var peer in _peers.Values)
            {
                peer.LastHeard = Math.Min(now, peer.LastHeard + lateness.Ticks);
            }
        }
    }

    /// <summary>Marks silos that have been silent for too long as dead, and returns the newly suspected ones.</summary>
    public IReadOnlyList<SiloNumber> Suspect(long now)
    {
        var suspects = new List<SiloNumber>();
        lock (_gate)
        {
            _lookedAt = now;
            foreach (var (silo, peer) in _peers)
            {
                if (peer.IsAlive && now - peer.LastHeard > suspectAfter.Ticks)
                {
                    peer.IsAlive = false;
                    suspects.Add(silo);
                    _lossCount++;
                }
            }
        }

        return suspects;
    }

    /// <summary>
    /// How far this silo's wall clock is ahead of the median of all live silos. Work that depends on the clock, such as expiry of messages by age, must wait
    /// while the difference is large.
    /// </summary>
    public TimeSpan OwnClockAhead()
    {
        var ahead = new List<TimeSpan> { TimeSpan.Zero };
        lock (_gate)
        {
            ahead.AddRange(_peers.Values.Where(peer => peer.IsAlive).Select(peer => peer.ClockAhead));
        }

        ahead.Sort();
        var middle = ahead.Count / 2;
        return ahead.Count % 2 == 1 ? -ahead[middle] : -Farther(ahead[middle - 1], ahead[middle]);
    }

    /// <summary>Picks the larger deviation of the two middle clocks: either may be right, and waiting needlessly is the harmless mistake.</summary>
    private static TimeSpan Farther(TimeSpan left, TimeSpan right) => left.Duration() >= right.Duration() ? left : right;

    private Peer PeerOf(SiloNumber silo)
    {
        if (!_peers.TryGetValue(silo, out var peer))
        {
            _peers[silo] = peer = new Peer();
        }

        return peer;
    }

    private sealed class Peer
    {
        /// <summary>The newest start that is known, heard or not.</summary>
        public SiloStart Newest { get; set; }

        /// <summary>The start of this silo that the peer last said it knows.</summary>
        public SiloStart Told { get; set; }

        /// <summary>The start that was heard last; none before the first.</summary>
        public SiloStart Heard { get; set; }

        public long LastHeard { get; set; }

        public bool IsAlive { get; set; }

        /// <summary>The latest send time received from the peer, by the peer's clock.</summary>
        public long Sent { get; set; }

        public TimeSpan ClockAhead { get; set; }

        public bool IsStale(SiloStart start, SiloStart follows) =>
            start != Newest && !(start.IsNewerThan(Newest) && (Newest == SiloStart.None || follows == Newest));
    }
}

/// <summary>News in a frame about the start of its sender.</summary>
internal enum HeardStart
{
    /// <summary>Nothing new.</summary>
    Same,

    /// <summary>The silo is heard for the first time.</summary>
    First,

    /// <summary>The sender has restarted since it was last heard.</summary>
    Newer,
}
