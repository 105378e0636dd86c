using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Routing;

/// <summary>The steps for messages to and from leaf connections. None is inlined, so that other messages pay nothing for them.</summary>
internal sealed partial class MessageDispatcher
{
    private const string RequestInfoHeader = "Nats-Request-Info:";

    /// <summary>Queues a message of an outbox for its hub alone, and for each queue group there. False if it is unwanted there, or denied.</summary>
    /// <param name="hub">The connection.</param>
    /// <param name="unmeasured">The message.</param>
    /// <param name="isForApi">Whether it is a request that the hub takes although the fence hides its interest.</param>
    public bool TryForward(LeafPeer hub, in PublishedMessage unmeasured, bool isForApi)
    {
        // The hub is among the ordinary receivers if a reload has taken the subject out of forward.
        var match = Match(unmeasured.Subject);
        var isWanted = Array.IndexOf(match.Peers, hub) >= 0 || (isForApi && hub.Subjects.Permit(unmeasured.Subject, queueGroup: default));
        var groups = new HashSet<byte[]>(Utf8KeyComparer.Instance);
        foreach (var interest in match.Forwarded.Concat(match.QueueGroups.SelectMany(static group => group.Remotes).Where(static one => one.Import is null)))
        {
            isWanted |= interest.Peer == hub;
            if (interest.Peer == hub && interest.QueueGroup is { } group && groups.Add(group))
            {
                _targets.Add(hub, import: null, group);
            }
        }

        // The whole size is also the plain one, since that is used only for a message without headers.
        var size = PublishedMessage.DigitsOf(unmeasured.Headers.Length + unmeasured.Payload.Length);
        var message = unmeasured.WithSizes(PublishedMessage.DigitsOf(unmeasured.Headers.Length), size);
        var isQueued = isWanted && TryAppend(hub, origin: default, message, _targets.Count > 0 ? _targets.QueueGroups(0) : default, size);
        _targets.Clear();
        if (isQueued)
        {
            hub.NoteSize(message);
        }

        return isQueued;
    }

    /// <summary>Queues a message for a leaf connection, or for a route with the name of the leaf cluster that it came from.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RelayOfLeaf(
        Peer peer, ReadOnlySpan<byte> origin, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (peer.Kind == ConnectionKind.Route)
        {
            if (TryAppend(peer, origin, message, queueGroups, plainSizeDigits))
            {
                tally.Add(peer);
            }

            return;
        }

        var leaf = (LeafPeer)peer;
        if (leaf.Admits(message) && !(leaf.SuperClusterReplies.IsEmpty && message.Headers.IsEmpty
            ? TryAppend(leaf, origin: default, message, queueGroups, plainSizeDigits)
            : TryAppendAdapted(leaf, message, queueGroups, plainSizeDigits)))
        {
            return;
        }

        tally.Add(leaf, message);
    }

    /// <summary>Queues a message for a leaf in an account that imports it. A trace ends here, or the leaf would publish events in that account.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void RelayImported(
        Peer leaf, StreamImport import, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (Trace is not { IsProbe: true } && import.TryBring(message.Subject, out var subject))
        {
            var shown = MessageTrace.IsAskedFor(message.Headers) ? Without(message.As(subject), MessageTrace.HeaderPrefix) : message.As(subject);
            shown = MqttQosHeader.IsIn(shown.Headers) ? Without(shown, MqttQosHeader.Start) : shown;
            RelayOfLeaf(leaf, origin: default, shown, queueGroups, plainSizeDigits, ref tally);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryAppendAdapted(LeafPeer leaf, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits)
    {
        var shown = !leaf.SuperClusterReplies.IsEmpty && leaf.SuperClusterReplies.TryFind(message.Subject, out var way) ? message.As(way) : message;

        // A nats-server's JetStream would serve the account that this header names, but the name means nothing there.
        if (message.Subject.StartsWith("$JS."u8) && message.StoredSubject.IsEmpty && message.Headers.IndexOf("\r\nNats-Request-Info:"u8) >= 0)
        {
            shown = Without(shown, RequestInfoHeader);
        }

        return TryAppend(leaf, origin: default, shown, queueGroups, plainSizeDigits);
    }

    private bool TryAppend(
        Peer peer, ReadOnlySpan<byte> origin, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits)
    {
        var encoder = new LeafEncoder(origin, _account, queueGroups, plainSizeDigits, withHeaders: !message.Headers.IsEmpty && peer.TakesHeaders);
        var result = peer.Outbound.Append(message, ref encoder);
        if (result == AppendResult.Refused)
        {
            return false;
        }

        peer.Trace?.OnRelayed(_account, message, queueGroups, plainSizeDigits, encoder.WithHeaders);
        Settle(peer, result);
        return true;
    }

    private static PublishedMessage Without(scoped in PublishedMessage message, string header) =>
        message.WithHeaders(HeaderBlock.Rewrite(message.Headers, "", header));
}
