using System.Text;
using Bayou.Gateway.Protocol;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Gateway.Protocol;

public sealed class RouteParserTests
{
    private const int MaxControlLine = 64;
    private const int MaxPayload = 100;

    public static TheoryData<string, string> Operations => new()
    {
        { "PING\r\n", "PING" },
        { "pong\n", "PONG" },
        { "INFO {\"server_id\":\"N\"} \r\n", "INFO {\"server_id\":\"N\"} " },
        { "CONNECT {\"name\":\"N\"}\r\n", "CONNECT {\"name\":\"N\"}" },
        { "RS+ $G foo.*\r\n", "RS+ $G foo.* [] 0" },
        { "rs+ $G foo q 12\r\n", "RS+ $G foo [q] 12" },
        { "RS+\t$G  foo\tq 1 \r\n", "RS+ $G foo [q] 1" },
        { "RS- $G foo\r\n", "RS- $G foo []" },
        { "RS- $G foo q\r\n", "RS- $G foo [q]" },
        { "RMSG $G foo 0\r\n\r\n", "MSG $G foo [] [] /0 [] []" },
        { "RMSG $G foo reply 2\r\nhi\r\n", "MSG $G foo [reply] [] /2 [] [hi]" },
        { "RMSG $G foo | 2\r\nhi\r\n", "MSG $G foo [|] [] /2 [] [hi]" },
        { "RMSG $G foo | q 2\r\nhi\r\n", "MSG $G foo [] [q] /2 [] [hi]" },
        { "RMSG $G foo + reply 2\r\nhi\r\n", "MSG $G foo [reply] [] /2 [] [hi]" },
        { "rmsg A foo + reply q1 q2  q3 0002\r\nhi\r\n", "MSG A foo [reply] [q1 q2  q3] /0002 [] [hi]" },
        { "RMSG $G foo | 1 2 3 2\r\n\r\n\r\n", "MSG $G foo [] [1 2 3] /2 [] [\r\n]" },
        { "HMSG $G foo 12 14\r\nNATS/1.0\r\n\r\nhi\r\n", "MSG $G foo [] [] 12/14 [NATS/1.0\r\n\r\n] [hi]" },
        { "HMSG $G foo reply 0 2\r\nhi\r\n", "MSG $G foo [reply] [] 0/2 [] [hi]" },
        { "HMSG $G foo + reply q 12 14\r\nNATS/1.0\r\n\r\nhi\r\n", "MSG $G foo [reply] [q] 12/14 [NATS/1.0\r\n\r\n] [hi]" },
        { "HMSG $G foo | q p 3 3\r\nabc\r\n", "MSG $G foo [] [q p] 3/3 [abc] []" },
        { "A+ $G\r\n", "" },
        { "A- $G\r\n", "" },
        { "+OK\r\n", "" },
    };

    public static TheoryData<string, ProtocolError> Mistakes => new()
    {
        { "x", ProtocolError.UnknownOperation },
        { "SUB a 1\r\n", ProtocolError.UnknownOperation },
        { "LS+ $G a\r\n", ProtocolError.BadArguments },
        { "LMSG o $G a 0\r\n\r\n", ProtocolError.BadArguments },
        { "RSX", ProtocolError.UnknownOperation },
        { "RS+x", ProtocolError.UnknownOperation },
        { "RMSGS", ProtocolError.UnknownOperation },
        { "-ERR 'gone'\r\n", ProtocolError.ErrorFromRoute },
        { "RS+ $G\r\n", ProtocolError.BadArguments },
        { "RS+ $G a q\r\n", ProtocolError.BadArguments },
        { "RS+ $G a q x\r\n", ProtocolError.BadArguments },
        { "RS+ $G a q 1 2\r\n", ProtocolError.BadArguments },
        { "RS- $G\r\n", ProtocolError.BadArguments },
        { "RS- $G a q 1\r\n", ProtocolError.BadArguments },
        { "RMSG $G 1\r\n", ProtocolError.BadArguments },
        { "RMSG $G a x\r\n", ProtocolError.BadArguments },
        { "RMSG $G a r q 1\r\n", ProtocolError.BadArguments },
        { "RMSG $G a -1\r\n", ProtocolError.BadArguments },
        { "HMSG $G a 1\r\n", ProtocolError.BadArguments },
        { "HMSG $G a 3 2\r\n", ProtocolError.BadArguments },
        { "RMSG $G a 101\r\n", ProtocolError.PayloadTooLarge },
        { "RMSG $G a 1\r\nxy", ProtocolError.UnknownOperation },
        { "RS+ $G " + new string('a', 65), ProtocolError.ControlLineTooLong },
    };

    [Theory]
    [MemberData(nameof(Operations))]
    public void Operation_BecomesACall(string text, string expected)
    {
        (var status, var consumed, var calls) = Parse(text);
        Assert.Equal(ParseStatus.Complete, status);
        Assert.Equal(text.Length, consumed);
        Assert.Equal(expected, string.Join('\n', calls));
    }

    [Theory]
    [MemberData(nameof(Operations))]
    public void EveryPrefixOfAnOperation_WaitsForTheRest(string text, string expected)
    {
        for (var length = 1; length < text.Length; length++)
        {
            (var status, var consumed, var calls) = Parse(text[..length]);
            Assert.True(status == ParseStatus.NeedMoreData, $"{status} after {text[..length]}, which is to become {expected}");
            Assert.Equal(0, consumed);
            Assert.Empty(calls);
        }
    }

    [Theory]
    [MemberData(nameof(Mistakes))]
    public void Mistake_IsReported(string text, ProtocolError expected)
    {
        var handler = new RecordingRouteHandler([]);
        var bytes = Encoding.Latin1.GetBytes(text);
        var status = NewParser().Parse(bytes, ref handler, out _, out _, out var error);
        Assert.Equal(ParseStatus.ProtocolError, status);
        Assert.Equal(expected, error);
    }

    [Theory]
    [InlineData("PING\r\n")]
    [InlineData("RS+ $G a\r\n")]
    [InlineData("INFO {}\r\n")]
    [InlineData("RMSG $G a 0\r\n\r\n")]
    public void AnythingBeforeConnect_IsAViolationWhereItIsNeeded(string text)
    {
        var handler = new RecordingRouteHandler([], isConnectRequired: true);
        NewParser().Parse(Encoding.Latin1.GetBytes(text), ref handler, out _, out _, out var error);
        Assert.Equal(ProtocolError.AuthorizationViolation, error);
        var status = NewParser().Parse("CONNECT {}\r\n"u8, ref handler, out _, out _, out _);
        Assert.Equal(ParseStatus.Complete, status);
    }

    /// <summary>Only the verb in capitals takes the short way through the parser.</summary>
    [Theory]
    [InlineData("RMSG", "rmsg", false)]
    [InlineData("LMSG", "lmsg", true)]
    public void Message_IsReadAlike_InEitherSpellingOfItsVerb(string usual, string other, bool isOfLeaf)
    {
        var word = Gen.OneOf(" a", " a", " a", " 2", " +", " |", " ", "\tb", "\r", " " + new string('c', 30));
        Gen.Select(word.Array[0, 4], Gen.OneOf(0, 2, MaxPayload, MaxPayload + 1), Gen.OneOf("\r\n", "\r\n", "\n", "x\n")).ForAll((words, size, end) =>
        {
            var rest = $"{string.Concat(words)} {size}\r\n{new string('p', size)}{end}";
            Assert.Equal(Read(other + rest), Read(usual + rest));
        });

        string Read(string text)
        {
            List<string> calls = [];
            var handler = new RecordingRouteHandler(calls);
            var status = new RouteParser<RecordingRouteHandler>(MaxControlLine, MaxPayload, isOfLeaf)
                .Parse(Encoding.Latin1.GetBytes(text), ref handler, out var consumed, out var needed, out var error);
            return $"{status} {consumed} {needed} {error} {string.Concat(calls)}";
        }
    }

    /// <summary>The parser reads messages of the writer, wherever the input is cut.</summary>
    [Fact]
    public void MessageThatWasWritten_IsReadAgain()
    {
        var word = Gen.String[Gen.Char['a', 'e'], 1, 5];
        Gen.Select(word, word, Gen.Bool, Gen.Bool, Gen.String[Gen.Char['a', 'z'], 0, 8], word.Array[0, 3], Gen.Double[0, 0.99]).ForAll(
            (subject, reply, hasReply, hasHeaders, payload, groups, cut) =>
        {
            var headers = hasHeaders ? "NATS/1.0\r\n\r\n" : "";
            var queues = string.Join(' ', groups);
            var written = Write(subject, hasReply ? reply : "", headers, payload, queues);
            (var status, var consumed, var calls) = Parse(Encoding.Latin1.GetString(written));
            Assert.Equal((ParseStatus.Complete, written.Length), (status, consumed));
            var sizes = hasHeaders ? $"{headers.Length}/{headers.Length + payload.Length}" : $"/{payload.Length}";
            Assert.Equal($"MSG $G {subject} [{(hasReply ? reply : "")}] [{queues}] {sizes} [{headers}] [{payload}]", Assert.Single(calls));
            Assert.Equal(ParseStatus.NeedMoreData, Parse(Encoding.Latin1.GetString(written, 0, Math.Max(1, (int)(written.Length * cut)))).Status);
        });
    }

    [Theory]
    [InlineData("$G foo", 1, "RS+ $G foo\r\n")]
    [InlineData("EAST foo", 0, "RS- EAST foo\r\n")]
    [InlineData("$G foo.* q", 3, "RS+ $G foo.* q 3\r\n")]
    [InlineData("EAST foo.* q", 0, "RS- EAST foo.* q\r\n")]
    public void InterestLine_NamesTheWeightOfAQueueGroup(string key, int weight, string expected)
    {
        var words = Array.ConvertAll(key.Split(' '), Encoding.ASCII.GetBytes);
        var (account, subject, queueGroup) = (words[0], words[1], words.ElementAtOrDefault(2));
        Assert.Equal(expected, Encoding.ASCII.GetString(RouteWriter.InterestLine(account, subject, queueGroup, weight)));
    }

    private static byte[] Write(string subject, string reply, string headers, string payload, string queues)
    {
        var plainDigits = $"{payload.Length}";
        var message = new PublishedMessage
        {
            Subject = Encoding.ASCII.GetBytes(subject),
            ReplyTo = Encoding.ASCII.GetBytes(reply),
            Headers = Encoding.ASCII.GetBytes(headers),
            Payload = Encoding.ASCII.GetBytes(payload),
            HeaderSizeDigits = Encoding.ASCII.GetBytes(headers.Length > 0 ? $"{headers.Length}" : ""),
            TotalSizeDigits = Encoding.ASCII.GetBytes($"{headers.Length + payload.Length}"),
        };
        var groups = Encoding.ASCII.GetBytes(queues);
        var digits = Encoding.ASCII.GetBytes(plainDigits);
        var target = new byte[RouteWriter.MeasureMessage("$G"u8, message, groups, digits, headers.Length > 0)];
        Assert.Equal(target.Length, RouteWriter.WriteMessage(target, "$G"u8, message, groups, digits, headers.Length > 0));
        return target;
    }

    private static (ParseStatus Status, int Consumed, List<string> Calls) Parse(string text)
    {
        var calls = new List<string>();
        var handler = new RecordingRouteHandler(calls);
        var status = NewParser().Parse(Encoding.Latin1.GetBytes(text), ref handler, out var consumed, out _, out _);
        return (status, consumed, calls);
    }

    private static RouteParser<RecordingRouteHandler> NewParser() => new(MaxControlLine, MaxPayload);
}
