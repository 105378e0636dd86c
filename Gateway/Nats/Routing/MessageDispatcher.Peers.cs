using System.Diagnostics;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    private readonly PeerTargets _targets = new();

    /// <summary>Draws one of a queue group's members on all servers, with equal chances. True if it is on this server.</summary>
    private bool DrawsLocalMember(QueueGroupMatch group) =>
        NextRandom() % Math.Max(1, (uint)(group.Members.Length + group.RemoteWeight)) < group.Members.Length;

    /// <summary>Leaves a queue group to another server, chosen by its number of members.</summary>
    private void ChooseRemote<TSource>(QueueGroupMatch group, TSource source)
        where TSource : struct, IMessageSource, allows ref struct
    {
        var weight = NextRandom() % Math.Max(1, (uint)group.RemoteWeight);
        Peer? chosen = null;
        foreach (var remote in group.Remotes)
        {
            if (!source.Reaches(remote.Peer))
            {
                continue;
            }

            // The last one stays chosen if weights have dropped since they were summed.
            chosen = remote.Peer;
            if (weight < remote.Weight)
            {
                break;
            }

            weight -= (uint)remote.Weight;
        }

        if (chosen is not null)
        {
            _targets.Add(chosen.Target, group.Name);
        }
    }

    /// <summary>Sends one copy to each server that wants the message for its plain subscriptions or was chosen for queue groups.</summary>
    private void Relay<TSource, TTracing>(Peer[] peers, TSource source, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TSource : struct, IMessageSource, allows ref struct
        where TTracing : struct, ITracing
    {
        var isDirect = !TTracing.IsOn && _targets.Count == 0;
        foreach (var peer in peers)
        {
            if (!source.Reaches(peer))
            {
                continue;
            }

            if (isDirect)
            {
                Relay(peer.Target, message, default, plainSizeDigits, ref tally);
            }
            else
            {
                _targets.Add(peer.Target);
            }
        }

        for (var i = 0; i < _targets.Count; i++)
        {
            if (TTracing.IsOn)
            {
                RelayTraced(_targets.Peer(i), message, _targets.QueueGroups(i), ref tally);
            }
            else
            {
                Relay(_targets.Peer(i), message, _targets.QueueGroups(i), plainSizeDigits, ref tally);
            }
        }

        _targets.Clear();
    }

    /// <summary>Queues a message for a peer, in the format of its kind.</summary>
    private void Relay(Peer peer, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var withHeaders = !message.Headers.IsEmpty && peer.TakesHeaders;
        AppendResult result;
        switch (peer.Kind)
        {
            case ConnectionKind.Route:
                var forRoute = new RouteEncoder(_account, queueGroups, plainSizeDigits, withHeaders);
                result = peer.Outbound.Append(message, ref forRoute);
                break;
            case ConnectionKind.Uplink:
                var forUplink = default(UplinkEncoder);
                result = peer.Outbound.Append(message, ref forUplink);
                break;
            default:
                throw new UnreachableException();
        }

        if (result == AppendResult.Refused)
        {
            return;
        }

        peer.Trace?.OnRelayed(_account, message, queueGroups, plainSizeDigits, withHeaders);
        Settle(peer, result);
        tally.Add(peer);
    }
}
