using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class PushedMessagesTests
{
    [Fact]
    public void LostDelivery_EndsTheSession_AndNothingBehindItIsTaken()
    {
        var pushed = Take(AckPolicy.None, after: 0, Delivery(number: 1, sequence: 5), Delivery(number: 3, sequence: 7), Delivery(number: 2, sequence: 6));
        Assert.True(pushed.IsOver);
        Assert.Equal([5UL], Sequences(pushed));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Heartbeat_ShowsALostLastDelivery(int sent, bool isOver) =>
        Assert.Equal(isOver, Take(AckPolicy.None, after: 0, Delivery(1, 1), Status($"100 Idle Heartbeat\r\nNats-Last-Consumer: {sent}")).IsOver);

    [Fact]
    public void FlowControl_IsAnsweredWhenAllBeforeItIsStored_AndNamesNothingBehindIt()
    {
        var pushed = Take(AckPolicy.FlowControl, after: 0, Delivery(1, 4), Delivery(2, 6), Status("100 FlowControl Request", "$JS.FC.S.C.1"), Delivery(3, 7));
        Assert.DoesNotContain(pushed.Release(5), static answer => !answer.IsOptional);
        Assert.Equal([("Nats-Last-Consumer", "2"), ("Nats-Last-Stream", "6")], Assert.Single(pushed.Release(7), static answer => !answer.IsOptional).Headers);
    }

    [Fact]
    public void ConsumerThatAcknowledgesByFlowControl_GetsAnAckForTheLastStoredMessage()
    {
        var pushed = Take(AckPolicy.FlowControl, after: 4, Delivery(1, 3), Delivery(2, 4), Delivery(3, 5));
        Assert.Equal("$JS.ACK.S.C.1.4.2.100.0", Assert.Single(pushed.Release(4)).Subject);
    }

    [Fact]
    public void FlowControl_BeforeAnyDelivery_AcknowledgesNothing() => Assert.Contains(
        ("Nats-Last-Stream", "0"), Assert.Single(Take(AckPolicy.FlowControl, after: 9, Status("100 FlowControl Request", "$JS.FC.S.C.1")).Release(9)).Headers);

    [Fact]
    public void FlowControl_OnAnotherSubject_IsNotAnswered() =>
        Assert.Empty(Take(AckPolicy.None, after: 0, Status("100 FlowControl Request", "$JS.API.STREAM.PURGE.S")).Release(0));

    [Fact]
    public void MessageThatIsStoredAlready_IsAcknowledged_AndNotTakenAgain()
    {
        var pushed = Take(AckPolicy.Explicit, after: 4, Delivery(1, 4), Delivery(2, 5), Delivery(3, 5));
        Assert.Equal([5UL], Sequences(pushed));
        Assert.Equal((1, 2), (pushed.Release(4).Count, pushed.Release(5).Count));
    }

    [Fact]
    public void NewerMessageUnderACopiedSequence_ShowsAReplacedOrigin_AndIsNotAcknowledged()
    {
        var pushed = Take(AckPolicy.Explicit, after: 4, Delivery(1, 2), Delivery(2, 3, timestamp: 101));
        Assert.Equal((true, 2UL, 1), (pushed.IsOver, pushed.ReplacedAfter, pushed.Release(4).Count));
    }

    [Fact]
    public void SenderThatIgnoresFlowControl_IsCutOff()
    {
        var payload = new byte[1 << 20];
        var pushed = Take(AckPolicy.None, after: 0, [.. Enumerable.Range(1, 100).Select(number => Delivery(number, number) with { Payload = payload })]);
        Assert.Equal((true, 63UL), (pushed.IsOver, pushed.Peek().PendingCount));
    }

    private static PushedMessages Take(AckPolicy acks, ulong after, params ReceivedMessage[] messages)
    {
        var pushed = new PushedMessages(new RemoteConsumer(), acks, after, newest: 100);
        Array.ForEach(messages, pushed.Take);
        return pushed;
    }

    private static IEnumerable<ulong> Sequences(PushedMessages pushed) => pushed.Peek().Messages.Select(static message => message.Sequence);

    private static ReceivedMessage Delivery(int number, int sequence, int timestamp = 100) =>
        new("s"u8.ToArray(), Encoding.ASCII.GetBytes($"$JS.ACK.S.C.1.{sequence}.{number}.{timestamp}.0"), [], []);

    private static ReceivedMessage Status(string status, string replyTo = "") =>
        new("d"u8.ToArray(), Encoding.ASCII.GetBytes(replyTo), Encoding.ASCII.GetBytes($"NATS/1.0 {status}\r\n\r\n"), []);
}
