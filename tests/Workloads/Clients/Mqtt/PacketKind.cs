namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>The upper half of a packet's first byte.</summary>
public enum PacketKind
{
    None,
    Connect,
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

/// <summary>Reason codes of version 5.</summary>
public static class Reason
{
    public const int WithWill = 0x04;

    /// <summary>All codes from this one on are failures.</summary>
    public const int Failure = 0x80;
    public const int NotAuthorized = 0x87;
    public const int ServerBusy = 0x89;
    public const int QuotaExceeded = 0x97;
}
