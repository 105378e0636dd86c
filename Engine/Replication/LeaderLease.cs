namespace Bayou.Replication;

/// <summary>
/// The time in which a leader is sure that no other can be elected. A follower that answers a heartbeat which confirms a read gives a <see
/// cref="VotePromise"/>. Once a quorum has answered, the lease runs from the moment before the heartbeat was sent, and ends earlier than their promises. Pure:
/// time is an argument. On the worker, except <see cref="IsHeld"/>.
/// </summary>
internal sealed class LeaderLease
{
    /// <summary>Marks the read contexts that renew a lease. Their other bits are the time at which they were asked.</summary>
    private const ulong RenewalMark = 1UL << 63;

    private long _until;
    private ulong _surrenderedTerm;

    /// <summary>Whether the lease is renewed with each heartbeat. Promises delay the next election, so a leader asks for none that it has no use for.</summary>
    public bool IsWanted { get; set; }

    /// <summary>The read context that renews the lease from now on.</summary>
    public static ulong RenewalAt(long now) => RenewalMark | (ulong)now;

    /// <summary>When a read was asked that renews the lease; null for any other read.</summary>
    public static long? TimeOf(ulong context) => context >= RenewalMark ? (long)(context - RenewalMark) : null;

    /// <summary>Any thread.</summary>
    public bool IsHeld(long now) => now < Volatile.Read(ref _until);

    /// <summary>Whether the leader of a term has told a successor to campaign.</summary>
    public bool IsSurrendered(ulong term) => term == _surrenderedTerm;

    /// <summary>A quorum has confirmed the leader of a term.</summary>
    public void Extend(ulong term, long until)
    {
        if (!IsSurrendered(term) && until > _until)
        {
            Volatile.Write(ref _until, until);
        }
    }

    /// <summary>Ends the lease until a quorum confirms the leader again.</summary>
    public void End() => Volatile.Write(ref _until, 0);

    /// <summary>Ends the lease for the rest of a term: the order to campaign overrides all promises, and may arrive at any later time.</summary>
    public void Surrender(ulong term)
    {
        _surrenderedTerm = term;
        End();
    }
}
