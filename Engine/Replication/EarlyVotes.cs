using Bayou.Raft;
using Bayou.Records;

namespace Bayou.Replication;

/// <summary>
/// Keeps vote requests for groups that this silo does not have yet. The metadata leader applies the creation of a channel first, and if it is to lead the
/// channel as well, it asks for votes before the other silos know the channel. Without an answer it would not ask again for a second or two. Late delivery does
/// no harm: any request may be late.
/// </summary>
internal sealed class EarlyVotes
{
    /// <summary>The most groups whose requests are kept; some requests are for groups that will never be here.</summary>
    private const int MaxGroups = 1024;

    private readonly Dictionary<GroupId, RaftMessage> _requests = [];
    private readonly Queue<GroupId> _order = new();

    /// <summary>Keeps the latest vote request for a group. Other messages are dropped, since their senders repeat them.</summary>
    public void Keep(GroupId group, in RaftMessage message)
    {
        if (message.Kind is not (MessageKind.PreVote or MessageKind.Vote))
        {
            return;
        }

        if (!_requests.ContainsKey(group))
        {
            _order.Enqueue(group);
        }

        _requests[group] = message;
        if (_order.Count > MaxGroups)
        {
            _requests.Remove(_order.Dequeue());
        }
    }

    /// <summary>Takes the kept request, if any, for a group that has just been added.</summary>
    public bool TryTake(GroupId group, out RaftMessage request) => _requests.Remove(group, out request);
}
