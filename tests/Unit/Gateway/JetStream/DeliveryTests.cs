using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Messages between a consumer and its clients.</summary>
public sealed class DeliveryTests
{
    private static readonly AckNumbers Numbers = new(1, 3, 2, 1797918822292828536, 5);

    private readonly byte[] _buffer = new byte[ConsumerStatus.MaxBytes];

    [Fact]
    public void AckSubject_IsReadAsItIsWritten()
    {
        var length = AckSubject.Write(_buffer, AckSubject.PrefixOf("S", "D"), Numbers);
        Assert.Equal("$JS.ACK.S.D.1.3.2.1797918822292828536.5", Text(length));
        Assert.True(AckSubject.TryParse(_buffer.AsSpan(0, length), out var ack));
        Assert.Equal(("S", "D", Numbers), (Encoding.UTF8.GetString(ack.Stream), Encoding.UTF8.GetString(ack.Consumer), ack.Numbers));
    }

    [Fact]
    public void LongestAckSubject_HasRoom()
    {
        var prefix = AckSubject.PrefixOf("S", "D");
        var numbers = new AckNumbers(ulong.MaxValue, ulong.MaxValue, ulong.MaxValue, -1, ulong.MaxValue);
        Assert.Equal(prefix.Length + AckSubject.MaxNumberBytes, AckSubject.Write(new byte[prefix.Length + AckSubject.MaxNumberBytes], prefix, numbers));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    [InlineData("$JS.ACK.S.D")]
    [InlineData("$JS.ACK.S.D.1.2.3.4")]
    [InlineData("$JS.ACK.S.D.1.2.3.4.")]
    [InlineData("$JS.ACK.S.D.1.2.3.4.5.6")]
    [InlineData("$JS.ACK.S.D.1.2.x.4.5")]
    [InlineData("$JS.ACK.S.D.1.2x3.4.5")]
    [InlineData("$JS.ACK.S.D.1.2.3.4.5x")]
    [InlineData("$JS.ACK.S.D.1.2.-3.4.5")]
    [InlineData("$JS.API.S.D.1.2.3.4.5")]
    public void OtherSubject_IsNoAck(string subject) => Assert.False(AckSubject.TryParse(Encoding.UTF8.GetBytes(subject), out _));

    [Theory]
    [InlineData("", "Ack")]
    [InlineData("+ACK", "Ack")]
    [InlineData("+OK", "Ack")]
    [InlineData("-NAK", "Refuse")]
    [InlineData("-NAK {\"delay\":1500000000}", "Refuse 00:00:01.5000000")]
    [InlineData("-NAK {\"delay\":}", "Refuse")]
    [InlineData("-NAK 1.5s", "Refuse 00:00:01.5000000")]
    [InlineData("-NAK x", "Refuse")]
    [InlineData("+WPI", "Progress")]
    [InlineData("+WPI ", "Unknown")]
    [InlineData("+TERM", "Terminate")]
    [InlineData("+TERM  not today ", "Terminate not today")]
    [InlineData("+NXT", "Next")]
    [InlineData("+NXT 5", "Next 5")]
    [InlineData("+NXT{\"batch\":5}", "Next {\"batch\":5}")]
    [InlineData("garbage", "Unknown")]
    [InlineData("+ack", "Unknown")]
    public void Body_SaysWhatBecomesOfAMessage(string body, string expected)
    {
        var ack = AckBody.Parse(Encoding.UTF8.GetBytes(body));
        Assert.Equal(expected, $"{ack.Kind} {ack.Delay}{Encoding.UTF8.GetString(ack.Argument)}".TrimEnd());
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("2", 2)]
    [InlineData(" 1 ", 1)]
    [InlineData("0", 1)]
    [InlineData("-1", 1)]
    [InlineData("abc", 1)]
    [InlineData("{}", 1)]
    [InlineData("{\"batch\":7,\"expires\":null}", 7)]
    [InlineData("5000000000", 5_000_000_000)]
    [InlineData("{\"batch\":5000000000}", 5_000_000_000)]
    public void PullRequest_IsANumberOrJson(string body, long batch)
    {
        Assert.Null(PullRequest.Read(Encoding.UTF8.GetBytes(body), new(), out var request));
        Assert.Equal(new() { Batch = batch }, request);
    }

    [Fact]
    public void PullRequest_WhoseTimeIsOver_ExpiresAtOnce()
    {
        Assert.Null(PullRequest.Read("""{"expires":-100000}"""u8, new(), out var request));
        Assert.Equal(1, request.ToOrder("inbox").Expires.Ticks);
    }

    [Fact]
    public void PullRequest_SaysHowLongItWaits()
    {
        var body = """{"batch":2,"expires":30000000000,"max_bytes":4294967545,"no_wait":true,"idle_heartbeat":15000000000}"""u8;
        Assert.Null(PullRequest.Read(body, new(), out var request));
        Assert.Equal(
            new() { Batch = 2, Expires = TimeSpan.FromSeconds(30), MaxBytes = 4_294_967_545, NoWait = true, IdleHeartbeat = TimeSpan.FromSeconds(15) },
            request);
    }

    [Theory]
    [InlineData("{", "400 Bad Request - invalid JSON")]
    [InlineData("{\"batch\":\"x\"}", "400 Bad Request - invalid JSON")]
    [InlineData("{\"idle_heartbeat\":1000000000}", "400 Bad Request - heartbeat value too large")]
    [InlineData("51", "409 Exceeded MaxRequestBatch of 50")]
    [InlineData("{\"expires\":11000000000}", "409 Exceeded MaxRequestExpires of 10s")]
    [InlineData("{\"max_bytes\":100001}", "409 Exceeded MaxRequestMaxBytes of 100000")]
    public void PullRequest_KeepsToTheConsumersLimits(string body, string expected)
    {
        var consumer = new ConsumerConfig { MaxRequestBatch = 50, MaxRequestExpires = TimeSpan.FromSeconds(10), MaxRequestBytes = 100_000 };
        Assert.Equal($"NATS/1.0 {expected}\r\n\r\n", Encoding.UTF8.GetString(PullRequest.Read(Encoding.UTF8.GetBytes(body), consumer, out _)!));
    }

    [Fact]
    public void PushConsumer_IsNotPulledFrom() => Assert.Equal(
        "NATS/1.0 409 Consumer is push based\r\n\r\n",
        Encoding.UTF8.GetString(PullRequest.Read("1"u8, new() { DeliverSubject = "d" }, out _)!));

    [Fact]
    public void Statuses_AreThoseOfNatsServer()
    {
        Assert.Equal("NATS/1.0 100 Idle Heartbeat\r\nNats-Last-Consumer: 3\r\nNats-Last-Stream: 4\r\n\r\n",
            Text(ConsumerStatus.WriteIdleHeartbeat(_buffer, 3, 4)));
        Assert.Equal("NATS/1.0 408 Request Timeout\r\nNats-Pending-Messages: 9\r\nNats-Pending-Bytes: 0\r\n\r\n",
            Text(ConsumerStatus.WriteRequestTimeout(_buffer, 9, 0)));
        Assert.Equal("NATS/1.0 409 Message Size Exceeds MaxBytes\r\nNats-Pending-Messages: 1\r\nNats-Pending-Bytes: 26\r\n\r\n",
            Text(ConsumerStatus.WriteMessageTooLarge(_buffer, 1, 26)));
        ConsumerStatus.WriteMessageTooLarge(_buffer, long.MinValue, long.MinValue);
        ConsumerStatus.WriteIdleHeartbeat(_buffer, ulong.MaxValue, ulong.MaxValue);
    }

    private string Text(int length) => Encoding.UTF8.GetString(_buffer, 0, length);
}
