using Bayou.Client.Streaming;
using NATS.Client.Core;

namespace Bayou.Client;

/// <summary>
/// Publishes to durable channels and subscribes to them, over a NATS connection: to Bayou, or to a NATS Streaming server. Its methods may be called from
/// several threads at the same time.
/// </summary>
/// <remarks>
/// Survives lost connections and restarts of the server: unacknowledged publishes are sent again under the same id, and subscriptions go on. The caller
/// owns the NATS connection, and disposes of it after this object.
/// </remarks>
/// <example>
/// <code>
/// await using var nats = new NatsConnection();
/// await using var channels = await ChannelConnection.OpenAsync(nats, new ChannelConnectionOptions { ClientId = "billing" });
/// await channels.PublishAsync("orders", "one coffee");
///
/// await using var orders = await channels.SubscribeAsync&lt;string&gt;(
///     "orders", new SubscriptionOptions { DurableName = "bills", StartAt = StartPosition.First });
/// await foreach (var order in orders)
/// {
///     Console.WriteLine($"{order.Sequence}: {order.Data}");
/// }
/// </code>
/// </example>
public sealed class ChannelConnection : IAsyncDisposable
{
    private readonly INatsConnection _nats;
    private readonly StreamingSession _session;

    private ChannelConnection(INatsConnection nats, StreamingSession session)
    {
        _nats = nats;
        _session = session;
    }

    /// <summary>The id of this client, as given in the options or generated.</summary>
    public string ClientId => _session.ClientId;

    /// <summary>Registers a client with the server and returns its connection.</summary>
    /// <param name="nats">The NATS connection to use. Other code may use it as well.</param>
    /// <param name="options">Ids and timeouts; the defaults match those of a server.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="ChannelException">The server refused, most likely because a client with this id is connected.</exception>
    /// <exception cref="TimeoutException">No server of this cluster id answered.</exception>
    public static async Task<ChannelConnection> OpenAsync(
        INatsConnection nats, ChannelConnectionOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(nats);
        var session = new StreamingSession(new NatsBus(nats), options ?? new ChannelConnectionOptions(), TimeProvider.System);
        try
        {
            await session.OpenAsync(cancellationToken);
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }

        return new ChannelConnection(nats, session);
    }

    /// <summary>
    /// Publishes a message and waits until it is stored. Messages are stored in the order of the calls, whether or not each call is awaited before the next.
    /// </summary>
    /// <param name="channel">The channel, which its first message creates.</param>
    /// <param name="data">The content.</param>
    /// <param name="serializer">Serializes the content; by default the NATS connection's serializer.</param>
    /// <param name="messageId">
    /// Id of the message, so that a channel with a deduplication window stores it once however often it is published. Generated if not given; then only this
    /// client's own retries are recognised.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The message may have been stored.</param>
    /// <exception cref="ChannelException">The server refused. The message is not stored.</exception>
    /// <exception cref="TimeoutException">There was no answer in time. The message may have been stored.</exception>
    public Task PublishAsync<T>(
        string channel, T data, INatsSerialize<T>? serializer = null, string? messageId = null, CancellationToken cancellationToken = default)
    {
        CheckName(channel);
        var payload = new System.Buffers.ArrayBufferWriter<byte>();
        (serializer ?? _nats.Opts.SerializerRegistry.GetSerializer<T>()).Serialize(payload, data);
        return _session.PublishAsync(channel, payload.WrittenMemory, messageId, cancellationToken);
    }

    /// <summary>Subscribes to a channel. Once this returns, no message is missed.</summary>
    /// <param name="channel">The channel, which its first subscription creates.</param>
    /// <param name="options">
    /// Durable name, queue group and start position; by default the subscription gets the messages that are published from now on.
    /// </param>
    /// <param name="serializer">Deserializes the messages; by default the NATS connection's serializer.</param>
    /// <param name="cancellationToken">Cancels the request. It does not end a subscription that was already made.</param>
    /// <exception cref="ChannelException">The server refused.</exception>
    /// <exception cref="TimeoutException">The server did not answer.</exception>
    public async Task<ChannelSubscription<T>> SubscribeAsync<T>(
        string channel, SubscriptionOptions? options = null, INatsDeserialize<T>? serializer = null, CancellationToken cancellationToken = default)
    {
        CheckName(channel);
        options ??= new SubscriptionOptions();
        var inbox = await _session.SubscribeAsync(channel, options, cancellationToken);
        return new ChannelSubscription<T>(_session, inbox, serializer ?? _nats.Opts.SerializerRegistry.GetDeserializer<T>(), options.ManualAcks);
    }

    /// <summary>Whether there is a channel of this name. Asking does not create it.</summary>
    /// <exception cref="TimeoutException">The server did not answer.</exception>
    public Task<bool> ExistsAsync(string channel, CancellationToken cancellationToken = default)
    {
        CheckName(channel);
        return _session.ExistsAsync(channel, cancellationToken);
    }

    /// <summary>Whether a channel exists and has no messages. Creates nothing. Always false with nats-streaming-server, which does not tell.</summary>
    public Task<bool> IsEmptyAsync(string channel, CancellationToken cancellationToken = default)
    {
        CheckName(channel);
        return _session.IsEmptyAsync(channel, cancellationToken);
    }

    /// <summary>Closes the session at the server. Durables keep their positions; publishes that still wait for their ack fail.</summary>
    public ValueTask DisposeAsync() => _session.DisposeAsync();

    /// <summary>Rejects names that could not even be sent as a NATS subject. The server checks all other rules.</summary>
    private static void CheckName(string channel)
    {
        ArgumentNullException.ThrowIfNull(channel);
        if (channel.Split('.').Contains("") || channel.Any(char.IsWhiteSpace))
        {
            throw new ArgumentException($"\"{channel}\" is no name for a channel: parts separated by dots, none empty, without white space.", nameof(channel));
        }
    }
}
