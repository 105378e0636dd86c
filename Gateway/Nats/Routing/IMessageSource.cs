using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Decides which of a subject's receivers a message reaches, by where it came from. Structs implement this, so that the dispatch loop is compiled once for
/// each and calls nothing through the interface.
/// </summary>
internal interface IMessageSource
{
    /// <summary>Whether the message may go on to any peer.</summary>
    bool LeavesServer { get; }

    bool Reaches(Peer peer);

    /// <summary>Whether this server is to pick a member of the group.</summary>
    bool Reaches(QueueGroupMatch group);

    bool Reaches(InternalSubscription subscription);
}

/// <summary>A client of this server, or the server itself.</summary>
internal readonly struct LocalSource : IMessageSource
{
    public bool LeavesServer => Forwarding.LeavesServer(ConnectionKind.Client);

    public bool Reaches(Peer peer) => Forwarding.Allows(ConnectionKind.Client, peer.Kind);

    public bool Reaches(QueueGroupMatch group) => true;

    public bool Reaches(InternalSubscription subscription) => true;
}

/// <summary>Another server.</summary>
/// <param name="sender">The connection over which the message came.</param>
/// <param name="queueGroups">Names of the queue groups that the sender has left to this server, separated by blanks.</param>
internal readonly ref struct PeerSource(Peer sender, ReadOnlySpan<byte> queueGroups) : IMessageSource
{
    private readonly ReadOnlySpan<byte> _queueGroups = queueGroups;

    public bool LeavesServer => Forwarding.LeavesServer(sender.Kind);

    public bool Reaches(Peer peer) => sender.ForwardsTo(peer);

    public bool Reaches(QueueGroupMatch group) => !_queueGroups.IsEmpty && HasWord(_queueGroups, group.Name);

    public bool Reaches(InternalSubscription subscription) => sender.IsIn(subscription.Scope);

    private static bool HasWord(ReadOnlySpan<byte> words, ReadOnlySpan<byte> word)
    {
        foreach (var range in words.SplitAny((byte)' ', (byte)'\t'))
        {
            if (words[range].SequenceEqual(word))
            {
                return true;
            }
        }

        return false;
    }
}
