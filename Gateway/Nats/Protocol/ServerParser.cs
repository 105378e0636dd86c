using static Bayou.Gateway.Protocol.ControlLine;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Turns what a NATS server sends to its clients into calls, in the manner of <see cref="ClientParser{THandler}"/>: stateless, and an operation that
/// is not all there yet is left in the input.
/// </summary>
/// <remarks>
/// <code>
/// INFO {json}       PING, PONG, +OK         -ERR text
/// MSG subject sid [reply] n                 payload \r\n
/// HMSG subject sid [reply] h n              headers payload \r\n
/// </code>
/// </remarks>
internal sealed class ServerParser(IServerCommandHandler handler, int maxPayloadBytes) : IOperationParser
{
    /// <summary>An INFO that names many servers is longer than what clients send.</summary>
    private const int MaxControlLineBytes = 256 * 1024;

    public ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error)
    {
        consumed = 0;
        needed = 0;
        error = ProtocolError.None;
        while (consumed < input.Length)
        {
            var status = ParseOne(input[consumed..], out var length, out error);
            if (status != ParseStatus.Complete)
            {
                needed = length;
                return status;
            }

            consumed += length;
        }

        return ParseStatus.Complete;
    }

    private ParseStatus ParseOne(ReadOnlySpan<byte> input, out int length, out ProtocolError error)
    {
        var isPong = input.Length > 1 && (input[1] | 0x20) == 'o';
        switch ((char)(input[0] | 0x20))
        {
            case 'm':
                return ParseMessage(input, "msg"u8, hasHeaders: false, out length, out error);
            case 'h':
                return ParseMessage(input, "hmsg"u8, hasHeaders: true, out length, out error);
            case 'p':
                var status = ReadBare(input, isPong ? "pong"u8 : "ping"u8, out length, out error);
                if (status != ParseStatus.Complete)
                {
                    return status;
                }

                if (isPong)
                {
                    handler.OnPong();
                }
                else
                {
                    handler.OnPing();
                }

                return status;
            case 'i':
                status = Read(input, "info"u8, needsSeparator: true, MaxControlLineBytes, out var json, out length, out error);
                if (status == ParseStatus.Complete)
                {
                    handler.OnInfo(json);
                }

                return status;
            case '-':
                status = Read(input, "-err"u8, needsSeparator: true, MaxControlLineBytes, out var text, out length, out error);
                if (status == ParseStatus.Complete)
                {
                    handler.OnError(text);
                }

                return status;
            case '+':
                return ReadBare(input, "+ok"u8, out length, out error);
            default:
                length = 0;
                return Fail(ProtocolError.UnknownOperation, out error);
        }
    }

    private ParseStatus ParseMessage(ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, bool hasHeaders, out int length, out ProtocolError error)
    {
        var status = Read(input, verb, needsSeparator: true, MaxControlLineBytes, out var line, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        var arguments = new ArgumentList(line);
        var sizeCount = hasHeaders ? 2 : 1;
        var hasReply = arguments.Count == 3 + sizeCount;
        var headerBytes = 0;
        if ((!hasReply && arguments.Count != 2 + sizeCount)
            || !TryParseSize(arguments[1], out var sid)
            || !TryParseSize(arguments[arguments.Count - 1], out var bodyBytes)
            || (hasHeaders && (!TryParseSize(arguments[arguments.Count - 2], out headerBytes) || headerBytes > bodyBytes)))
        {
            return Fail(ProtocolError.BadArguments, out error);
        }

        if (bodyBytes > maxPayloadBytes)
        {
            return Fail(ProtocolError.PayloadTooLarge, out error);
        }

        var body = input[length..];
        status = ReadBody(body, bodyBytes, ref length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        error = handler.OnMessage(sid, new PublishCommand
        {
            Subject = arguments[0],
            ReplyTo = hasReply ? arguments[2] : default,
            HeaderSizeDigits = hasHeaders ? arguments[arguments.Count - 2] : default,
            TotalSizeDigits = arguments[arguments.Count - 1],
            Headers = body[..headerBytes],
            Payload = body[headerBytes..bodyBytes],
        });
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }
}

/// <summary>Operations of a NATS server to which this one is a client. Spans are valid only during the call.</summary>
internal interface IServerCommandHandler
{
    /// <summary><c>INFO {json}</c>: what has changed about the server.</summary>
    void OnInfo(ReadOnlySpan<byte> json);

    /// <summary><c>PING</c></summary>
    void OnPing();

    /// <summary><c>PONG</c></summary>
    void OnPong();

    /// <summary>
    /// <c>MSG</c> or <c>HMSG</c> with all of its payload, for the subscription of that number. Answers <see cref="ProtocolError.None"/>, or
    /// <see cref="ProtocolError.Undecided"/> to be offered the same message again.
    /// </summary>
    ProtocolError OnMessage(int sid, in PublishCommand message);

    /// <summary><c>-ERR 'text'</c>: the server refused something. If the error is fatal, the server closes the connection.</summary>
    void OnError(ReadOnlySpan<byte> text);
}
