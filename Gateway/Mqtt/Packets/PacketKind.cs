namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>The kinds of control packets: the upper half of a packet's first byte.</summary>
internal enum PacketKind : byte
{
    Connect = 1,
    ConnAck,
    Publish,
    PubAck,
    PubRec,
    PubRel,
    PubComp,
    Subscribe,
    SubAck,
    Unsubscribe,
    UnsubAck,
    PingReq,
    PingResp,
    Disconnect,
}
