using Bayou.Gateway.Mqtt.Packets;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

public sealed class PacketWriterTests
{
    /// <summary>Reasons that only answer a request, and never end a connection.</summary>
    private static readonly ReasonCode[] OfRequests =
        [ReasonCode.Success, ReasonCode.NoSubscriptionExisted, ReasonCode.PacketIdentifierNotFound, ReasonCode.TopicFilterInvalid];

    /// <summary>v5 3.2.2-8.</summary>
    [Fact]
    public void AnyEndBeforeTheAcceptance_HasAReasonThatConnAckMayGive() => Assert.All(
        Enum.GetValues<ReasonCode>().Except([.. OfRequests, ReasonCode.ReceiveMaximumExceeded, ReasonCode.TopicAliasInvalid]),
        static reason => Assert.True(PacketWriter.ConnAck(isVersion5: true, reason)[3] is (>= 0x80 and <= 0x8A) or 0x8C or 0x90 or 0x95 or 0x97 or 0x9B));

    [Fact]
    public void Disconnect_EndsWithItsReason() => Assert.Equal([0xE0, 1, 0x8E], PacketWriter.Disconnect(ReasonCode.SessionTakenOver));

    /// <summary>v5 3.14.2-1.</summary>
    [Fact]
    public void AnyEndAfterTheAcceptance_HasAReasonThatDisconnectMayGive() => Assert.All(
        Enum.GetValues<ReasonCode>()
            .Except([.. OfRequests, ReasonCode.UnsupportedProtocolVersion, ReasonCode.ClientIdentifierNotValid, ReasonCode.BadAuthenticationMethod]),
        static reason => Assert.True(
            PacketWriter.Disconnect(reason)[2] is (>= 0x80 and <= 0x83) or 0x87 or 0x89 or 0x8B or (>= 0x8D and <= 0x90) or (>= 0x93 and <= 0xA2)));
}
