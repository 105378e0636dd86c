using System.Diagnostics;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    private readonly PeerTargets _targets = new();

    /// <summary>Draws one of a queue group's members in the cluster, with equal chances. True if it is on this server, or the cluster has none.</summary>
    private bool DrawsLocalMember(QueueGroupMatch group) =>
        group.ClusterWeight == 0 || NextRandom() % (ulong)(group.Members.Length + group.ClusterWeight) < (ulong)group.Members.Length;

    /// <summary>Leaves a queue group to another server: one with members in this cluster, else one that leads to a leaf, else the nearest cluster.</summary>
    private bool TryChooseRemote<TSource>(QueueGroupMatch group, TSource source, bool isImported)
        where TSource : struct, IMessageSource, allows ref struct
    {
        if ((Draw(group.Remotes, source, isImported, isBeyondLeaf: false) ?? Draw(group.Remotes, source, isImported, isBeyondLeaf: true)
            ?? FindNearest(group.Remotes, source)) is { } chosen)
        {
            _targets.Add(chosen.Peer.Target, chosen.Import, group.Name);
            return true;
        }

        return false;
    }

    /// <summary>Draws among the members that the message can reach, by weight. One pass, since weights may change at any time.</summary>
    private PeerSubscription? Draw<TSource>(PeerSubscription[] remotes, TSource source, bool isImported, bool isBeyondLeaf)
        where TSource : struct, IMessageSource, allows ref struct
    {
        PeerSubscription? chosen = null;
        ulong total = 0;
        foreach (var remote in remotes)
        {
            if (remote.Origin is not null != isBeyondLeaf || remote.Peer.Kind == ConnectionKind.SuperCluster || !source.Reaches(remote.Peer)
                || (isBeyondLeaf && (source.Origin.SequenceEqual(remote.Origin) || (isImported && remote.Import is not null))))
            {
                continue;
            }

            var weight = (uint)remote.Weight;
            total += weight;
            if (total == weight || NextRandom() % total < weight)
            {
                chosen = remote;
            }
        }

        return chosen;
    }

    /// <summary>Sends one copy to each server that wants the message for its plain subscriptions or was chosen for queue groups.</summary>
    private void Relay<TSource, TTracing>(MatchResult match, TSource source, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TSource : struct, IMessageSource, allows ref struct
        where TTracing : struct, ITracing
    {
        if (ChannelRights.Refuse(message))
        {
            _targets.Clear();
            return;
        }

        foreach (var peer in match.Peers)
        {
            if (source.Reaches(peer) && (_targets.Count == 0 || !_targets.Contains(peer.Target, import: null)))
            {
                Relay<TSource, TTracing>(peer.Target, source, message, queueGroups: default, plainSizeDigits, ref tally);
            }
        }

        foreach (var shadow in match.Shadows)
        {
            if (!message.IsImported && source.Reaches(shadow.Peer) && !_targets.Contains(shadow.Peer, shadow.Import))
            {
                RelayImported(shadow.Peer, shadow.Import!, message, queueGroups: default, plainSizeDigits, ref tally);
            }
        }

        for (var i = 0; i < _targets.Count; i++)
        {
            if (_targets.Import(i) is { } import)
            {
                RelayImported(_targets.Peer(i), import, message, _targets.QueueGroups(i), plainSizeDigits, ref tally);
            }
            else
            {
                Relay<TSource, TTracing>(_targets.Peer(i), source, message, _targets.QueueGroups(i), plainSizeDigits, ref tally);
            }
        }

        _targets.Clear();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Relay<TSource, TTracing>(
        Peer peer, TSource source, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TSource : struct, IMessageSource, allows ref struct
        where TTracing : struct, ITracing
    {
        if (peer.DiscoverPrefix is { } discover && (message.Subject.StartsWith("_STAN."u8) || message.Subject.StartsWith(discover)))
        {
            queueGroups = Users.Write(message.Publisher, queueGroups);
        }

        if (!source.Way.IsEmpty && peer is { ServerHash: not null } or { Kind: ConnectionKind.Leaf, IsHub: false })
        {
            RelayWithWay<TTracing>(peer, source.Way, message, queueGroups, plainSizeDigits, ref tally);
        }
        else
        {
            Relay<TTracing>(peer, source.Origin, message, queueGroups, plainSizeDigits, ref tally);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Relay<TTracing>(
        Peer peer, ReadOnlySpan<byte> origin, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
        where TTracing : struct, ITracing
    {
        if (TTracing.IsOn)
        {
            RelayTraced(peer, origin, message, queueGroups, ref tally);
        }
        else if (peer.Kind == ConnectionKind.Leaf || (!origin.IsEmpty && peer.TakesOrigins))
        {
            RelayOfLeaf(peer, origin, message, queueGroups, plainSizeDigits, ref tally);
        }
        else
        {
            Relay(peer, message, queueGroups, plainSizeDigits, ref tally);
        }
    }

    /// <summary>Queues a message for a route, the uplink or another cluster, in the format of its kind.</summary>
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
            case ConnectionKind.SuperCluster:
                RelayToCluster((ClusterPeer)peer, message, queueGroups, plainSizeDigits, ref tally);
                return;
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
