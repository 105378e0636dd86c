using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Shared.Headers;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Messages between a publisher and a stream.</summary>
public sealed class PublishTests
{
    [Theory]
    [InlineData(null, false, """{"stream":"S", "seq":7}""")]
    [InlineData(null, true, """{"stream":"S", "seq":7,"duplicate": true}""")]
    [InlineData("hub", false, """{"stream":"S", "domain":"hub", "seq":7}""")]
    public void PubAck_NamesTheSequence(string? domain, bool isDuplicate, string expected)
    {
        var ack = new PubAck("S", domain);
        var buffer = new byte[ack.MaxBytes];
        Assert.Equal(expected, Encoding.UTF8.GetString(buffer, 0, ack.Write(buffer, 7, isDuplicate)));
        Assert.Equal(buffer.Length, ack.Write(buffer, ulong.MaxValue, isDuplicate: true));
    }

    [Fact]
    public void PubAck_SaysWhyAMessageIsNotStored() => Assert.Equal(
        """{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 1"},"stream":"B","seq":0}""",
        Encoding.UTF8.GetString(new PubAck("B", null).Refuse(ApiErrors.StreamWrongLastSequence(1))));

    [Theory]
    [InlineData("", "")]
    [InlineData("X: Nats-Msg-Id: 1", "")]
    [InlineData("Nats-Msg-Id: id 1 ", "id=id 1 ")]
    [InlineData("Nats-Msg-Id:zz", "id=zz")]
    [InlineData("nats-msg-id: 1", "")]
    [InlineData("Nats-Msg-Id:", "")]
    [InlineData("Nats-Msg-Id: 1|Nats-Msg-Id: 2", "id=1")]
    [InlineData("Nats-Msg-Identity: 1", "")]
    [InlineData("A: 1|Nats-Expected-Stream: S|B: 2|Nats-Expected-Last-Msg-Id: q|Nats-Rollup: SUB", "stream=S lastId=q rollup=Subject")]
    [InlineData("Nats-Rollup: all", "rollup=All")]
    [InlineData("Nats-Rollup: x", "rollup=Unknown")]
    [InlineData("Nats-Expected-Last-Sequence: 007", "last=7")]
    [InlineData("Nats-Expected-Last-Sequence: x", "last=18446744073709551615")]
    [InlineData("Nats-Expected-Last-Sequence:", "")]
    [InlineData("Nats-Expected-Last-Subject-Sequence: 0|Nats-Expected-Last-Sequence: 9", "last=9 lastOfSubject=0")]
    public void Headers_AreFound(string lines, string expected)
    {
        var headers = PublishHeaders.Read(Encoding.UTF8.GetBytes($"NATS/1.0\r\n{lines.Replace("|", "\r\n", StringComparison.Ordinal)}\r\n\r\n"));
        string[] found =
        [
            Show("id", headers.MessageId), Show("stream", headers.ExpectedStream), Show("lastId", headers.ExpectedLastMessageId),
            headers.ExpectedLastSequence is { } last ? $"last={last}" : "",
            headers.ExpectedLastSubjectSequence is { } lastOfSubject ? $"lastOfSubject={lastOfSubject}" : "",
            headers.Rollup == Rollup.None ? "" : $"rollup={headers.Rollup}",
        ];
        Assert.Equal(expected, string.Join(' ', found.Where(static text => text.Length > 0)));
    }

    /// <summary>These methods run for each message.</summary>
    [Fact]
    public void Message_CostsNoMemory()
    {
        var ack = new PubAck("S", null);
        var prefix = AckSubject.PrefixOf("S", "D");
        var buffer = new byte[prefix.Length + AckSubject.MaxNumberBytes];
        var least = long.MaxValue;
        for (var attempt = 0; attempt < 5; attempt++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var headers = PublishHeaders.Read("NATS/1.0\r\nNats-Msg-Id: 1\r\nNats-Expected-Last-Sequence: 1\r\n\r\n"u8);
            ack.Write(buffer, headers.ExpectedLastSequence!.Value, isDuplicate: false);
            var length = AckSubject.Write(buffer, prefix, new(1, 2, 3, 4, 5));
            var isAck = AckSubject.TryParse(buffer.AsSpan(0, length), out _) && AckBody.Parse("+ACK"u8).Kind == AckKind.Ack;
            ConsumerStatus.WriteRequestTimeout(buffer, 1, 1);
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
            Assert.True(isAck);
        }

        Assert.Equal(0, least);
    }

    private static string Show(string name, ReadOnlySpan<byte> value) => value.IsEmpty ? "" : $"{name}={Encoding.UTF8.GetString(value)}";
}
