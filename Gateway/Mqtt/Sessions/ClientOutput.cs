using System.Buffers;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Writes packets to one client, in its version and within the limits that it has named. Any thread.</summary>
internal sealed class ClientOutput(ClientConnection connection, ConnectPacket connect, bool isVersion5, long maxPendingBytes)
{
    private const int MaxAliases = 64;

    /// <summary>The property, and one byte by which the length of all properties may grow.</summary>
    private const int AliasBytes = 4;

    private const int StackTopicBytes = 256;
    private const int HeldOverheadBytes = 128;
    private const int MaxKeptBytes = 64 << 10;

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], int>? _aliases = connect.TopicAliasMaximum > 0 ? new(Utf8KeyComparer.Instance) : null;
    private readonly List<HeldMessage> _held = [];
    private volatile int _holdCount;
    private long _heldBytes;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _properties;

    public ClientConnection Connection => connection;

    /// <summary>Called for each message that is dropped because the client takes no packet of its size.</summary>
    public Action? TooLarge { private get; init; }

    /// <summary>Whether nothing reaches the client any more. Its last packets may still be read.</summary>
    public bool IsClosed => connection.IsClosed || connection.Outbound.IsClosed;

    /// <summary>Stored messages are sent while fewer bytes than this wait for the socket.</summary>
    public long RoomBytes { get; } = Math.Min(2 << 20, maxPendingBytes / 4);

    public bool HasRoom => connection.PendingBytes < RoomBytes;

    public ValueTask WaitForRoomAsync(CancellationToken stopping) => connection.WaitUntilDrainedAsync(RoomBytes, stopping);

    /// <summary>Keeps messages of QoS 0 back until <see cref="Release"/>, so that they follow a SUBACK and the retained messages.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            _holdCount++;
        }
    }

    public void Release()
    {
        var isFlushOwed = false;
        lock (_gate)
        {
            if (_holdCount == 1)
            {
                foreach (var (subject, replyTo, headers, payload, flags, identifier) in _held)
                {
                    var message = new PublishedMessage { Subject = subject, ReplyTo = replyTo, Headers = headers, Payload = payload };
                    isFlushOwed |= Settle(Publish(message, flags, identifier == 0 ? [] : [identifier]));
                }

                _held.Clear();
                _held.TrimExcess();
                _heldBytes = 0;
            }

            // Only now, since publishers look at the count without the lock.
            _holdCount--;
        }

        Flush(isFlushOwed);
    }

    /// <summary>Queues a message with QoS 0, unless such are held. The caller settles the result.</summary>
    public AppendResult Pass(in PublishedMessage message, bool isRetained, int identifier)
    {
        var flags = new PublishFlags(IsRetained: isRetained);
        return _holdCount > 0 && TryHold(message, flags, identifier) is { } result ? result : Publish(message, flags, identifier == 0 ? [] : [identifier]);
    }

    /// <summary>Queues a PUBLISH. It is refused if its subject is no topic, or the client takes no packet of its size. The caller settles the result.</summary>
    [SkipLocalsInit]
    public AppendResult Publish(in PublishedMessage message, PublishFlags flags, scoped ReadOnlySpan<int> identifiers, uint age = 0)
    {
        var topic = message.Subject.Length <= StackTopicBytes ? stackalloc byte[StackTopicBytes] : new byte[message.Subject.Length];
        topic = topic[..TopicNames.WriteTopic(message.Subject, topic)];
        if (topic.IsEmpty)
        {
            return AppendResult.Refused;
        }

        if (!isVersion5)
        {
            var encoder = new PublishEncoder(topic, flags, properties: default, isVersion5: false);
            return connection.Outbound.Append(message, ref encoder);
        }

        var properties = _properties is { Capacity: <= MaxKeptBytes } kept ? kept : _properties = new ArrayBufferWriter<byte>();
        properties.ResetWrittenCount();
        MessageProperties.WriteProperties(message.Headers, message.ReplyTo, age, properties);
        foreach (var identifier in identifiers)
        {
            properties.Write(Property.SubscriptionIdentifier, (uint)identifier);
        }

        // An alias must not make a packet longer, which might then not fit the client.
        var result = _aliases is null || topic.Length < AliasBytes
            ? Append(message, topic, flags, properties.WrittenSpan)
            : AppendWithAlias(message, topic, flags, properties);
        if (result == AppendResult.Refused && !IsClosed)
        {
            TooLarge?.Invoke();
        }

        return result;
    }

    /// <summary>Queues an acknowledgement; true if the caller owes a <see cref="Flush"/>.</summary>
    public bool Append(AckPacket ack)
    {
        Span<byte> packet = stackalloc byte[PacketWriter.MaxAckBytes];
        return Settle(connection.Outbound.Append(packet[..PacketWriter.WriteAck(packet, ack, isVersion5)]));
    }

    /// <summary>Sends the answer to a request.</summary>
    /// <exception cref="MqttException">The client takes no packet of this size, and would wait for it in vain.</exception>
    public void Send(ReadOnlySpan<byte> packet)
    {
        if (packet.Length > connect.MaximumPacketSize)
        {
            throw new MqttException(ReasonCode.PacketTooLarge, $"an answer has {packet.Length} bytes, more than the client takes");
        }

        Flush(Settle(connection.Outbound.Append(packet)));
    }

    /// <summary>Closes a client that has fallen too far behind; true if the caller owes a <see cref="Flush"/>.</summary>
    public bool Settle(AppendResult result)
    {
        if (result == AppendResult.Overflow)
        {
            connection.Close(ClosedReason.SlowConsumerPendingBytes);
        }

        return result == AppendResult.FlushOwed;
    }

    public void Flush(bool isOwed)
    {
        if (isOwed)
        {
            connection.Outbound.Flush();
        }
    }

    private AppendResult? TryHold(in PublishedMessage message, PublishFlags flags, int identifier)
    {
        lock (_gate)
        {
            if (_holdCount == 0)
            {
                return null;
            }

            _heldBytes += HeldOverheadBytes + message.Subject.Length + message.Headers.Length + message.Payload.Length;
            if (_heldBytes > maxPendingBytes)
            {
                return AppendResult.Overflow;
            }

            _held.Add(new(message.Subject.ToArray(), message.ReplyTo.ToArray(), message.Headers.ToArray(), message.Payload.ToArray(), flags, identifier));
            return AppendResult.Queued;
        }
    }

    /// <summary>The first topics get an alias each. Under the lock, since the packet that names an alias must be the first with it.</summary>
    private AppendResult AppendWithAlias(in PublishedMessage message, scoped ReadOnlySpan<byte> topic, PublishFlags flags, ArrayBufferWriter<byte> properties)
    {
        lock (_gate)
        {
            if (_aliases!.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(topic, out var alias))
            {
                properties.Write(Property.TopicAlias, (uint)alias);
                return Append(message, topic: [], flags, properties.WrittenSpan);
            }

            var plainLength = properties.WrittenCount;
            if (_aliases.Count < Math.Min(MaxAliases, connect.TopicAliasMaximum))
            {
                properties.Write(Property.TopicAlias, (uint)_aliases.Count + 1);
                if (Append(message, topic, flags, properties.WrittenSpan) is not AppendResult.Refused and var result)
                {
                    _aliases.Add(topic.ToArray(), _aliases.Count + 1);
                    return result;
                }
            }

            return Append(message, topic, flags, properties.WrittenSpan[..plainLength]);
        }
    }

    private AppendResult Append(in PublishedMessage message, scoped ReadOnlySpan<byte> topic, PublishFlags flags, scoped ReadOnlySpan<byte> properties)
    {
        var encoder = new PublishEncoder(topic, flags, properties, isVersion5: true);
        return encoder.Measure(message) > connect.MaximumPacketSize ? AppendResult.Refused : connection.Outbound.Append(message, ref encoder);
    }

    private sealed record HeldMessage(byte[] Subject, byte[] ReplyTo, byte[] Headers, byte[] Payload, PublishFlags Flags, int Identifier);
}
