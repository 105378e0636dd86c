namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>The properties of version 5 that this server reads or writes.</summary>
internal enum Property : byte
{
    PayloadFormat = 0x01,
    MessageExpiry = 0x02,
    ContentType = 0x03,
    ResponseTopic = 0x08,
    CorrelationData = 0x09,
    SubscriptionIdentifier = 0x0B,
    SessionExpiry = 0x11,
    AssignedClientIdentifier = 0x12,
    ServerKeepAlive = 0x13,
    AuthenticationMethod = 0x15,
    AuthenticationData = 0x16,
    RequestProblemInformation = 0x17,
    WillDelay = 0x18,
    RequestResponseInformation = 0x19,
    ServerReference = 0x1C,
    ReasonString = 0x1F,
    ReceiveMaximum = 0x21,
    TopicAliasMaximum = 0x22,
    TopicAlias = 0x23,
    MaximumQos = 0x24,
    User = 0x26,
    MaximumPacketSize = 0x27,
}

/// <summary>The properties that a client may send in each kind of packet, as sets of bits. User properties are allowed in all.</summary>
internal static class AllowedProperties
{
    public static readonly ulong Connect = Of(
        Property.SessionExpiry, Property.AuthenticationMethod, Property.AuthenticationData, Property.RequestProblemInformation,
        Property.RequestResponseInformation, Property.ReceiveMaximum, Property.TopicAliasMaximum, Property.MaximumPacketSize);

    public static readonly ulong Will = Of(
        Property.PayloadFormat, Property.MessageExpiry, Property.ContentType, Property.ResponseTopic, Property.CorrelationData, Property.WillDelay);

    public static readonly ulong Publish = Of(
        Property.PayloadFormat, Property.MessageExpiry, Property.ContentType, Property.ResponseTopic, Property.CorrelationData, Property.TopicAlias);

    public static readonly ulong Acknowledgement = Of(Property.ReasonString);

    public static readonly ulong Subscribe = Of(Property.SubscriptionIdentifier);

    public static readonly ulong Unsubscribe = Of();

    public static readonly ulong Disconnect = Of(Property.SessionExpiry, Property.ReasonString, Property.ServerReference);

    private static ulong Of(params Property[] properties) => properties.Append(Property.User).Aggregate(0UL, static (all, one) => all | (1UL << (int)one));
}

/// <summary>Reads and checks the properties of one packet, one after the other.</summary>
internal ref struct PropertyReader(ReadOnlySpan<byte> properties, ulong allowed)
{
    private PacketReader _reader = new(properties);
    private ulong _seen;

    public Property Kind { get; private set; }

    /// <summary>The value of a property that is a number.</summary>
    public uint Number { get; private set; }

    /// <summary>The value of a property that is a text or binary data.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>The name of a user property.</summary>
    public ReadOnlySpan<byte> Name { get; private set; }

    /// <summary>Checks all properties, and returns the number in one of them; null if it is absent.</summary>
    public static uint? Find(ReadOnlySpan<byte> properties, ulong allowed, Property kind)
    {
        uint? found = null;
        for (var reader = new PropertyReader(properties, allowed); reader.MoveNext();)
        {
            found = reader.Kind == kind ? reader.Number : found;
        }

        return found;
    }

    public bool MoveNext()
    {
        if (_reader.Rest.IsEmpty)
        {
            return false;
        }

        Kind = (Property)_reader.ReadByte();
        var bit = (int)Kind < 64 ? 1UL << (int)Kind : 0;
        if ((allowed & bit) == 0)
        {
            throw Kind == Property.SubscriptionIdentifier
                ? MqttException.Violation("only a subscription has an identifier")
                : MqttException.Malformed("a packet has a property that is not for its kind");
        }

        if ((_seen & bit) != 0 && Kind != Property.User)
        {
            throw MqttException.Violation("a property is repeated");
        }

        _seen |= bit;
        ReadValue();
        return true;
    }

    private static uint Positive(uint number) => number > 0 ? number : throw MqttException.Violation("a property is 0 that must not be");

    private void ReadValue()
    {
        switch (Kind)
        {
            case Property.PayloadFormat or Property.RequestProblemInformation or Property.RequestResponseInformation:
                Number = _reader.ReadByte() is <= 1 and var flag ? flag : throw MqttException.Violation("a property is neither 0 nor 1");
                break;
            case Property.TopicAlias or Property.TopicAliasMaximum:
                Number = _reader.ReadUInt16();
                break;
            case Property.ReceiveMaximum:
                Number = Positive(_reader.ReadUInt16());
                break;
            case Property.MessageExpiry or Property.SessionExpiry or Property.WillDelay:
                Number = _reader.ReadUInt32();
                break;
            case Property.MaximumPacketSize:
                Number = Positive(_reader.ReadUInt32());
                break;
            case Property.SubscriptionIdentifier:
                Number = Positive((uint)_reader.ReadVarInt());
                break;
            case Property.CorrelationData or Property.AuthenticationData:
                Value = _reader.ReadBinary();
                break;
            case Property.User:
                Name = _reader.ReadText();
                Value = _reader.ReadText();
                break;
            default:
                Value = _reader.ReadText();
                break;
        }
    }
}
