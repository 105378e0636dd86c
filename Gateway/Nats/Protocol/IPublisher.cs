using System.Net;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Protocol;

/// <summary>The sender of a message, as the parts of the server see it that receive messages: a client of any protocol, or another server.</summary>
public interface IPublisher
{
    ConnectionKind Kind { get; }

    /// <summary>The name or key that a client logged in with; null for none, and for another server.</summary>
    string? User { get; }

    /// <summary>The sender as streams name it. Unlike <see cref="User"/>, it has no name that a login has not proved.</summary>
    SenderHeader Sender { get; }

    /// <summary>The client's account and what it has said about itself; null for another server, which does not say who published there.</summary>
    ClientDetails? Details { get; }

    /// <summary>The subjects that a client may use; null if it may use all, and for another server, which has checked its clients itself.</summary>
    IPublishRights? Rights { get; }

    /// <summary>The rights for the channel that a request of NATS Streaming names. A leaf is held to those of its login at the hub.</summary>
    IPublishRights? StreamingRights => Rights;

    /// <summary>Slows the publisher down; null if it speaks for many clients, who must not wait for one of them.</summary>
    IReadControl? ReadControl { get; }

    /// <summary>State owned by the streaming side; null until that side sets it.</summary>
    object? StreamingState { get; set; }

    /// <summary>Whether this is the connection of a remote that a reload has changed or removed. It may still be in the middle of a read. Any thread.</summary>
    bool IsDropped => false;

    /// <summary>Whether a stream may keep a subject that this publisher gives as <see cref="PublishedMessage.StoredSubject"/>. Default true.</summary>
    bool MayName(ReadOnlySpan<byte> storedSubject) => true;

    /// <summary>Tells the publisher, in its own protocol, that it may not publish to a subject. On its read loop only.</summary>
    void RefusePublish(ReadOnlySpan<byte> subject);

    /// <summary>
    /// Registers a callback that runs once, when the connection has ended and its subscriptions are gone; at once if that has already happened. The
    /// callback must neither block nor throw.
    /// </summary>
    void RegisterClosed(Action<IPublisher> callback);

    /// <summary>Completes when the publisher, if it is a server, has passed on to its clients everything sent to it so far. Any thread.</summary>
    Task SettleAsync();
}

/// <summary>The subjects to which a restricted client may publish.</summary>
public interface IPublishRights
{
    /// <summary>Whether the client has no permissions of its own, and is only kept from the subjects of an auth callout.</summary>
    bool AreImposed => false;

    /// <summary>Whether the client may publish to a subject. Called only by the client's read loop.</summary>
    bool AllowPublish(ReadOnlySpan<byte> subject);

    /// <summary>Whether the client's rules allow a subject, and not only for one answer. Any thread.</summary>
    bool Grants(ReadOnlySpan<byte> subject) => false;

    /// <summary>Whether the client's message to a subject may name the longer subject <paramref name="below"/> in its payload. Any thread.</summary>
    bool AllowNaming(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below);
}

/// <summary>The read loop of a client, for a receiver that is slower than the client.</summary>
public interface IReadControl
{
    /// <summary>
    /// Null unless this server is moving the client to another server. Completes when the client's subscriptions here have ended; answers are held
    /// back until then, and follow the client to its new server. Input from the client is still read. Any thread.
    /// </summary>
    Task? Departure { get; }

    /// <summary>Delays the next read until the task completes, but no longer than <paramref name="limit"/>. On the read loop only.</summary>
    void Hold(Task until, TimeSpan limit);
}

/// <summary>A client, as it is described to services and in advisories.</summary>
/// <param name="Id">The number of its connection.</param>
/// <param name="Account">The name of its account.</param>
/// <param name="Address">Its address; null if that is unknown.</param>
/// <param name="Options">Its name, language and version, among what else it said when it connected.</param>
/// <param name="Start">When it connected.</param>
/// <param name="RoundTripTime">Zero until it has been measured.</param>
public readonly record struct ClientDetails(ulong Id, string Account, IPAddress? Address, ConnectOptions Options, DateTimeOffset Start, TimeSpan RoundTripTime);
