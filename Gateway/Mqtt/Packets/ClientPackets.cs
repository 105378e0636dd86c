using System.Runtime.CompilerServices;
using System.Text;

namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>A client's CONNECT.</summary>
internal sealed class ConnectPacket
{
    private const byte Version4 = 4;
    private const byte Version5 = 5;

    /// <summary>Version 3.1.1 with the bit by which Mosquitto says that it connects as a bridge.</summary>
    private const byte BridgeVersion4 = 0x84;

    public required string ClientId { get; init; }

    /// <summary>Whether an earlier session of the client is discarded.</summary>
    public bool IsCleanStart { get; init; }

    /// <summary>The longest time between two packets of the client; zero for no limit.</summary>
    public TimeSpan KeepAlive { get; init; }

    public WillPacket? Will { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>Seconds that the session outlives the connection; the largest number for ever.</summary>
    public uint SessionExpiry { get; private set; }

    public int ReceiveMaximum { get; private set; } = ushort.MaxValue;

    public int TopicAliasMaximum { get; private set; }

    public uint MaximumPacketSize { get; private set; } = uint.MaxValue;

    /// <summary>Reads the protocol's name and version, which decide how the rest is read and how an error in it is answered.</summary>
    public static (bool IsVersion5, bool IsBridge) ReadVersion(ref PacketReader reader)
    {
        var name = reader.ReadBinary();
        var isKnown = name.SequenceEqual("MQTT"u8);
        if (!isKnown && !name.SequenceEqual("MQIsdp"u8))
        {
            throw MqttException.Malformed("the protocol is not MQTT");
        }

        return reader.ReadByte() is (Version4 or Version5 or BridgeVersion4) and var version && isKnown
            ? (version == Version5, version == BridgeVersion4)
            : throw new MqttException(ReasonCode.UnsupportedProtocolVersion, "the version of MQTT is neither 3.1.1 nor 5");
    }

    /// <summary>Reads what follows the version.</summary>
    public static ConnectPacket Read(ref PacketReader reader, bool isVersion5)
    {
        var flags = reader.ReadByte();
        var (isClean, hasWill, hasPassword, hasUser) = ((flags & 0x02) != 0, (flags & 0x04) != 0, (flags & 0x40) != 0, (flags & 0x80) != 0);
        var (willQos, isWillRetained) = ((byte)((flags >> 3) & 3), (flags & 0x20) != 0);
        if ((flags & 1) != 0 || willQos == 3 || (!hasWill && (willQos > 0 || isWillRetained)) || (hasPassword && !hasUser && !isVersion5))
        {
            throw MqttException.Malformed("the flags of CONNECT contradict each other");
        }

        var keepAlive = TimeSpan.FromSeconds(reader.ReadUInt16());
        var properties = reader.ReadProperties(isVersion5);
        var packet = new ConnectPacket
        {
            IsCleanStart = isClean,
            KeepAlive = keepAlive,
            SessionExpiry = isVersion5 || isClean ? 0 : uint.MaxValue,
            ClientId = reader.ReadString(),
            Will = !hasWill ? null : new WillPacket(
                reader.ReadProperties(isVersion5).ToArray(), reader.ReadTopic().ToArray(), reader.ReadBinary().ToArray(), willQos, isWillRetained),
            User = hasUser ? reader.ReadString() : null,
            Password = hasPassword ? Encoding.UTF8.GetString(reader.ReadBinary()) : null,
        };
        reader.RequireEnd();
        packet.Take(properties);
        return packet;
    }

    private void Take(ReadOnlySpan<byte> properties)
    {
        for (var property = new PropertyReader(properties, AllowedProperties.Connect); property.MoveNext();)
        {
            switch (property.Kind)
            {
                case Property.SessionExpiry:
                    SessionExpiry = property.Number;
                    break;
                case Property.ReceiveMaximum:
                    ReceiveMaximum = (int)property.Number;
                    break;
                case Property.TopicAliasMaximum:
                    TopicAliasMaximum = (int)property.Number;
                    break;
                case Property.MaximumPacketSize:
                    MaximumPacketSize = property.Number;
                    break;
                case Property.AuthenticationMethod or Property.AuthenticationData:
                    throw new MqttException(ReasonCode.BadAuthenticationMethod, "the client asks for enhanced authentication, which this server lacks");
            }
        }
    }
}

/// <summary>The message that is published for a client if its connection ends without a DISCONNECT.</summary>
internal sealed record WillPacket(byte[] Properties, byte[] Topic, byte[] Payload, byte Qos, bool IsRetained);

/// <summary>A client's PUBLISH; a view over its buffer.</summary>
internal readonly ref struct PublishPacket
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public PublishPacket(int flags, ReadOnlySpan<byte> body, bool isVersion5)
    {
        (Qos, IsRetained, IsDuplicate) = ((byte)((flags >> 1) & 3), (flags & 1) != 0, (flags & 8) != 0);
        if (Qos == 3 || (Qos == 0 && IsDuplicate))
        {
            throw MqttException.Malformed("a PUBLISH has QoS 3, or is a duplicate with QoS 0");
        }

        var reader = new PacketReader(body);
        Topic = reader.ReadTopic();
        Id = Qos > 0 ? reader.ReadPacketId() : default;
        Properties = reader.ReadProperties(isVersion5);
        Payload = reader.Rest;
    }

    public byte Qos { get; }

    public bool IsRetained { get; }

    public bool IsDuplicate { get; }

    /// <summary>Empty if an alias names the topic.</summary>
    public ReadOnlySpan<byte> Topic { get; }

    public ushort Id { get; }

    public ReadOnlySpan<byte> Properties { get; }

    public ReadOnlySpan<byte> Payload { get; }
}

/// <summary>A client's SUBSCRIBE.</summary>
/// <param name="Id">The packet's id.</param>
/// <param name="Identifier">The number that deliveries for these filters carry; 0 for none.</param>
/// <param name="Filters">One filter at least.</param>
internal sealed record SubscribePacket(ushort Id, int Identifier, List<RequestedFilter> Filters)
{
    public static SubscribePacket Read(ReadOnlySpan<byte> body, bool isVersion5)
    {
        var reader = new PacketReader(body);
        var id = reader.ReadPacketId();
        var identifier = PropertyReader.Find(reader.ReadProperties(isVersion5), AllowedProperties.Subscribe, Property.SubscriptionIdentifier);
        List<RequestedFilter> filters = [];
        while (!reader.Rest.IsEmpty)
        {
            var (filter, options) = (reader.ReadFilter(), reader.ReadByte());
            if ((options & (isVersion5 ? 0xC0 : 0xFC)) != 0 || (options & 3) == 3 || options >> 4 == 3)
            {
                throw MqttException.Malformed("a subscription has options that do not exist");
            }

            filters.Add(new RequestedFilter(filter, (byte)(options & 3), (options & 4) != 0, (options & 8) != 0, (RetainHandling)(options >> 4)));
        }

        return filters.Count > 0 ? new(id, (int)(identifier ?? 0), filters) : throw MqttException.Violation("a SUBSCRIBE has no filter");
    }
}

/// <summary>A topic filter with the options that a client asks for.</summary>
internal readonly record struct RequestedFilter(string Filter, byte Qos, bool NoLocal, bool RetainAsPublished, RetainHandling RetainHandling);

/// <summary>When a subscription gets the retained messages.</summary>
internal enum RetainHandling
{
    Always,
    IfNew,
    Never,
}

/// <summary>A client's UNSUBSCRIBE.</summary>
internal sealed record UnsubscribePacket(ushort Id, List<string> Filters)
{
    public static UnsubscribePacket Read(ReadOnlySpan<byte> body, bool isVersion5)
    {
        var reader = new PacketReader(body);
        var id = reader.ReadPacketId();
        PropertyReader.Find(reader.ReadProperties(isVersion5), AllowedProperties.Unsubscribe, Property.User);
        List<string> filters = [];
        while (!reader.Rest.IsEmpty)
        {
            filters.Add(reader.ReadFilter());
        }

        return filters.Count > 0 ? new(id, filters) : throw MqttException.Violation("an UNSUBSCRIBE has no filter");
    }
}

/// <summary>A PUBACK, PUBREC, PUBREL or PUBCOMP.</summary>
internal readonly record struct AckPacket(PacketKind Kind, ushort Id, ReasonCode Reason = ReasonCode.Success)
{
    public static AckPacket Read(PacketKind kind, ReadOnlySpan<byte> body, bool isVersion5)
    {
        var reader = new PacketReader(body);
        var id = reader.ReadPacketId();
        var reason = isVersion5 && !reader.Rest.IsEmpty ? (ReasonCode)reader.ReadByte() : ReasonCode.Success;
        PropertyReader.Find(reader.ReadProperties(isVersion5 && !reader.Rest.IsEmpty), AllowedProperties.Acknowledgement, Property.User);
        reader.RequireEnd();
        return Allows(kind, (byte)reason) ? new(kind, id, reason) : throw MqttException.Violation("an acknowledgement has a reason that its kind has not");
    }

    private static bool Allows(PacketKind kind, byte reason) => kind is PacketKind.PubAck or PacketKind.PubRec
        ? reason is 0x00 or 0x10 or 0x80 or 0x83 or 0x87 or 0x90 or 0x91 or 0x97 or 0x99
        : reason is 0x00 or 0x92;
}

/// <summary>A client's DISCONNECT.</summary>
/// <param name="KeepsWill">Whether the will is published all the same.</param>
/// <param name="SessionExpiry">Seconds that the session lives on; null for as many as CONNECT said.</param>
internal readonly record struct DisconnectPacket(bool KeepsWill, uint? SessionExpiry)
{
    public static DisconnectPacket Read(ReadOnlySpan<byte> body, bool isVersion5)
    {
        var reader = new PacketReader(body);
        var keepsWill = isVersion5 && !reader.Rest.IsEmpty && reader.ReadByte() != (byte)ReasonCode.Success;
        var expiry = PropertyReader.Find(reader.ReadProperties(isVersion5 && !reader.Rest.IsEmpty), AllowedProperties.Disconnect, Property.SessionExpiry);
        reader.RequireEnd();
        return new(keepsWill, expiry);
    }
}
