using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    private readonly PeerTargets _targets = new();

    /// <summary>
    /// Queues a message that came from a peer for the receivers on this server. A message makes only one hop: the publisher's server has sent it to
    /// every other server that needs it.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="queueGroups">Names of the queue groups of which a member is to be chosen here, separated by blanks.</param>
    /// <param name="peer">The peer from which the message came.</param>
    public void DispatchRouted(in PublishedMessage message, ReadOnlySpan<byte> queueGroups, Peer peer)
    {
        var match = _cache.Get(_tree, message.Subject);
        if (match.FanOut == 0)
        {
            return;
        }

        Span<byte> digits = stackalloc byte[MaxSizeDigits];
        var plainSizeDigits = PlainSizeDigits(message, digits);
        var tally = new Tally();
        foreach (var subscription in match.Plain)
        {
            Deliver(subscription, message, plainSizeDigits, ref tally);
        }

        if (!queueGroups.IsEmpty)
        {
            foreach (var group in match.QueueGroups)
            {
                if (HasWord(queueGroups, group.Name))
                {
                    DeliverToOne(group.Members, message, plainSizeDigits, ref tally);
                }
            }
        }

        foreach (var subscription in match.Internals)
        {
            if (subscription.Accepts(peer))
            {
                Deliver(subscription, message, ref tally);
            }
        }
    }

    /// <summary>Picks a queue group member from the whole cluster, with equal chances. If no local member takes the message, another server gets it.</summary>
    private void DeliverToOneAnywhere(QueueGroupMatch group, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var choice = NextRandom() % Math.Max(1, (uint)(group.Members.Length + group.RemoteWeight));
        if (choice < group.Members.Length && DeliverToOne(group.Members, message, plainSizeDigits, ref tally))
        {
            return;
        }

        ChooseRemote(group);
    }

    private void ChooseRemote(QueueGroupMatch group)
    {
        var weight = NextRandom() % Math.Max(1, (uint)group.RemoteWeight);
        var chosen = group.Remotes[^1];
        foreach (var remote in group.Remotes)
        {
            if (weight < remote.Weight)
            {
                chosen = remote;
                break;
            }

            weight -= (uint)remote.Weight;
        }

        // Defaults to the last remote if weights have dropped since they were summed.
        _targets.Add(chosen.Peer.Target, group.Name);
    }

    /// <summary>Sends one copy to each server that wants the message for its plain subscriptions or was chosen for queue groups.</summary>
    private void Relay(Peer[] peers, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (_targets.Count == 0)
        {
            foreach (var peer in peers)
            {
                Relay(peer.Target, message, default, plainSizeDigits, ref tally);
            }

            return;
        }

        foreach (var peer in peers)
        {
            _targets.Add(peer.Target);
        }

        for (var i = 0; i < _targets.Count; i++)
        {
            Relay(_targets.Peer(i), message, _targets.QueueGroups(i), plainSizeDigits, ref tally);
        }

        _targets.Clear();
    }

    private void Relay(
        Peer peer, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var withHeaders = !message.Headers.IsEmpty && peer.TakesHeaders;
        var result = peer.Outbound.Relay(_account, message, queueGroups, plainSizeDigits, withHeaders);
        if (result == AppendResult.Refused)
        {
            return;
        }

        peer.Trace?.OnRelayed(_account, message, queueGroups, plainSizeDigits, withHeaders);
        Settle(peer, result);
        tally.Add(peer);
    }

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
