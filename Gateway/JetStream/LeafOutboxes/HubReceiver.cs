using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Names the streams whose acks count. A stream of another leaf may have the same subjects, and answers too.</summary>
/// <param name="Domain">Their JetStream domain; empty for none, and null for any.</param>
/// <param name="Stream">The name of the only one; null for any.</param>
internal sealed record HubReceiver(string? Domain, string? Stream)
{
    /// <summary>The streams that a hub without a domain has named as its own; null if it has not been asked, cannot be, or names none that answers.</summary>
    public string[]? Listed { get; init; }

    /// <summary>Whether the streams of other leaves can be told from it.</summary>
    public bool IsNamed => CanBeAsked || Stream is not null;

    /// <summary>Whether requests under <see cref="Api"/> reach its JetStream.</summary>
    public bool CanBeAsked => Domain is { Length: > 0 } || Listed is not null;

    public string Api => Domain is { Length: > 0 } ? DomainSubjects.ApiOf(Domain) : "$JS.API";

    /// <summary>
    /// A hub without JetStream only passes messages on, so its greeting does not say where they are stored. The domain then stays the one that has
    /// acknowledged before, unless the settings name one: the hub may lack its JetStream by mistake.
    /// </summary>
    public static HubReceiver Of(ForwardOptions options, HubConnection hub, OutboxQueue queue) =>
        options.HubDomain is not null || hub.Domain.Length > 0 || hub.HasJetStream
            ? new(options.HubDomain ?? hub.Domain, options.HubStream)
            : new(queue.Domain, options.HubStream) { Listed = queue.Domain is "" && options.HubStream is null ? queue.Listed : null };

    /// <summary>Whether an answer may be the receiver's. A refusal names no domain.</summary>
    public bool MayHaveSent(RemotePubAck ack) =>
        (Stream is null || Stream == ack.Stream) && Listed?.Contains(ack.Stream) is not false
        && (Domain is null || ack.Error is not null || Domain == (ack.Domain ?? ""));
}
