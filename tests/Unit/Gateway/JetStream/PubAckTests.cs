using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>The acks that a server reads for a device whose stream is in another region.</summary>
public sealed class PubAckTests
{
    [Fact]
    public void SizeThatAnOlderReleaseRefuses_IsFinal() => Assert.True(
        PubAck.VerdictOf("""{"error":{"code":503,"err_code":10077,"description":"message too large"},"stream":"S","seq":0}"""u8)!.Value.NeverFits);

    [Theory, InlineData(Refusals.AccountFull), InlineData(Refusals.ServerFull), InlineData(Refusals.DiskNearlyFull), InlineData(Refusals.OutOfTurn)]
    public void RefusalThatPasses_IsReadAsOne(string reason)
    {
        var verdict = PubAck.VerdictOf(new PubAck("S", domain: null).Refuse(PubAck.ErrorOf(Refusals.Read(reason))))!.Value;
        Assert.Equal((true, false), (RefusedPublish.LacksRoom(verdict) || RefusedPublish.IsOutOfTurn(verdict), verdict.NeverFits));
    }
}
