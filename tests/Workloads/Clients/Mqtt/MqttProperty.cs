namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>A property of version 5.</summary>
/// <param name="Kind">Its identifier.</param>
/// <param name="Number">Its value, if that is a number.</param>
/// <param name="Text">Its value, if that is a text; binary data in hexadecimal.</param>
/// <param name="Name">The name of a user property.</param>
public sealed record MqttProperty(PropertyKind Kind, long Number = 0, string Text = "", string Name = "")
{
    public override string ToString() => $"{Kind}({Name}{(Kind == PropertyKind.User ? "=" : "")}{(FormOf(Kind) >= PropertyForm.Text ? Text : $"{Number}")})";

    internal static PropertyForm FormOf(PropertyKind kind) => kind switch
    {
        PropertyKind.PayloadFormat or PropertyKind.MaximumQos => PropertyForm.OneByte,
        PropertyKind.ServerKeepAlive or PropertyKind.ReceiveMaximum or PropertyKind.TopicAliasMaximum or PropertyKind.TopicAlias => PropertyForm.TwoBytes,
        PropertyKind.MessageExpiry or PropertyKind.SessionExpiry or PropertyKind.WillDelay or PropertyKind.MaximumPacketSize => PropertyForm.FourBytes,
        PropertyKind.SubscriptionIdentifier => PropertyForm.VarInt,
        PropertyKind.ContentType or PropertyKind.ResponseTopic or PropertyKind.AssignedClientId or PropertyKind.ReasonString => PropertyForm.Text,
        PropertyKind.CorrelationData => PropertyForm.Binary,
        PropertyKind.User => PropertyForm.Pair,
        _ => throw new InvalidDataException($"The client knows no property {kind}."),
    };
}

public enum PropertyKind
{
    None = 0,
    PayloadFormat = 1,
    MessageExpiry = 2,
    ContentType = 3,
    ResponseTopic = 8,
    CorrelationData = 9,
    SubscriptionIdentifier = 11,
    SessionExpiry = 17,
    AssignedClientId = 18,
    ServerKeepAlive = 19,
    WillDelay = 24,
    ReasonString = 31,
    ReceiveMaximum = 33,
    TopicAliasMaximum = 34,
    TopicAlias = 35,
    MaximumQos = 36,
    User = 38,
    MaximumPacketSize = 39,
}

/// <summary>Encodings of a property's value. Those of a fixed length have that length as their number.</summary>
internal enum PropertyForm
{
    VarInt = 0,
    OneByte = 1,
    TwoBytes = 2,
    FourBytes = 4,
    Text,
    Binary,
    Pair,
}
