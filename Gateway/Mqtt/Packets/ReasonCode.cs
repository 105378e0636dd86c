namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>The reason codes of version 5 that this server uses. Clients of version 3.1.1 are told the nearest that it has, or nothing.</summary>
internal enum ReasonCode : byte
{
    Success = 0x00,
    NoSubscriptionExisted = 0x11,
    UnspecifiedError = 0x80,
    MalformedPacket = 0x81,
    ProtocolError = 0x82,
    ImplementationSpecificError = 0x83,
    UnsupportedProtocolVersion = 0x84,
    ClientIdentifierNotValid = 0x85,
    NotAuthorized = 0x87,
    ServerUnavailable = 0x88,
    ServerBusy = 0x89,
    ServerShuttingDown = 0x8B,
    BadAuthenticationMethod = 0x8C,
    KeepAliveTimeout = 0x8D,
    SessionTakenOver = 0x8E,
    TopicFilterInvalid = 0x8F,
    TopicNameInvalid = 0x90,
    PacketIdentifierNotFound = 0x92,
    ReceiveMaximumExceeded = 0x93,
    TopicAliasInvalid = 0x94,
    PacketTooLarge = 0x95,
    QuotaExceeded = 0x97,
    AdministrativeAction = 0x98,
    QosNotSupported = 0x9B,
    MaximumConnectTime = 0xA0,
}

/// <summary>Ends one connection, and tells its client the reason. The message is for the log, and contains no text from the client.</summary>
internal sealed class MqttException(ReasonCode reason, string message) : Exception(message)
{
    public ReasonCode Reason => reason;

    /// <summary>Whether a stream has refused a message for lack of room or for its size, so that it is surely not stored.</summary>
    public bool LacksRoom { get; init; }

    public static MqttException Malformed(string message) => new(ReasonCode.MalformedPacket, message);

    public static MqttException Violation(string message) => new(ReasonCode.ProtocolError, message);
}
