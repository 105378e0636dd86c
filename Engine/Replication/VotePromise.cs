using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>
/// A follower's side of the <see cref="LeaderLease"/>: for a while after a heartbeat that confirms a read, it neither votes nor campaigns, unless the leader
/// itself hands over. That holds even if the leader's silo seems to be gone, since a refused connection may be the work of a firewall or a proxy. Pure: time is
/// an argument.
/// </summary>
/// <param name="until">The end of a promise that an earlier process may have given; 0 for none.</param>
internal sealed class VotePromise(long until)
{
    private long _until = until;
    private List<RaftMessage>? _held;

    /// <summary>Whether requests for votes wait for the end of the promise.</summary>
    public bool HasHeld => _held is not null;

    public bool Binds(long now) => now < _until;

    /// <summary>Promises until a time. The requests that wait are dropped, since the leader lives.</summary>
    public void Renew(long end) => (_until, _held) = (end, null);

    /// <summary>
    /// Keeps the latest request of each candidate that may not be answered yet; false for any other message. A candidate would not ask again for a second or
    /// two, and any request may be late.
    /// </summary>
    public bool TryHold(in RaftMessage message, long now)
    {
        if (message.Kind is not (MessageKind.Vote or MessageKind.PreVote) || message.IsTransfer || !Binds(now))
        {
            return false;
        }

        var candidate = message.From;
        (_held ??= []).RemoveAll(held => held.From == candidate);
        _held.Add(message);
        return true;
    }

    /// <summary>Takes the requests that have waited, once the promise is over; null for none.</summary>
    public List<RaftMessage>? Release(long now)
    {
        if (_held is not { } held || Binds(now))
        {
            return null;
        }

        _held = null;
        return held;
    }
}
