using System.Buffers;

namespace Bayou.Client.Streaming;

/// <summary>
/// Handles a message on the reading thread; the payload is valid only until this returns. An empty payload means that the request had no responders.
/// </summary>
internal delegate void MessageHandler(string subject, string? replyTo, in ReadOnlySequence<byte> payload);

/// <summary>Operations of NATS that streaming needs.</summary>
internal interface INatsBus
{
    /// <summary>Identifies the current connection to a server; changes with every reconnect.</summary>
    string Link { get; }

    /// <summary>Whether there is a connection now.</summary>
    bool IsConnected { get; }

    /// <summary>Calls back whenever the connection is lost or restored, until the result is disposed of.</summary>
    IDisposable Watch(Action onChange);

    /// <summary>Creates a unique inbox subject.</summary>
    string NewInbox();

    /// <summary>Sends a message, once there is a connection.</summary>
    ValueTask PublishAsync(string subject, ReadOnlyMemory<byte> payload, string? replyTo, CancellationToken cancellation);

    /// <summary>Sends a request and returns the reply; null if there are no responders.</summary>
    /// <exception cref="TimeoutException">There was no answer in time.</exception>
    Task<byte[]?> RequestAsync(string subject, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation);

    /// <summary>Subscribes to a subject, across reconnects, until the result is disposed of.</summary>
    ValueTask<IAsyncDisposable> SubscribeAsync(string subject, MessageHandler handler, CancellationToken cancellation);
}
