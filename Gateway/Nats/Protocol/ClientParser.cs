using System.Runtime.CompilerServices;
using static Bayou.Gateway.Protocol.ControlLine;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Turns a client's bytes into calls. It knows no socket, no account and no log, and keeps no state: an operation that is not
/// all there yet is left in the input and parsed from its start when more has arrived.
/// </summary>
/// <remarks>
/// <code>
/// CONNECT {json}                    PUB subject [reply] n            payload \r\n
/// INFO {json}                       HPUB subject [reply] h n         headers payload \r\n
/// PING, PONG, +OK                   SUB subject [queue group] sid
/// -ERR text                         UNSUB sid [max]
/// </code>
/// Verbs may be written in any case. Words are separated by spaces and tabs. A line ends with LF or CRLF, a payload with CRLF.
/// What is wrong is reported as early as it can be seen, for clients wait for the answer before they send the rest.
/// </remarks>
/// <typeparam name="THandler">Receives the calls; a struct, so that they can be inlined.</typeparam>
public readonly struct ClientParser<THandler>(int maxControlLineBytes, int maxPayloadBytes)
    where THandler : struct, IClientCommandHandler
{
    /// <summary>Parses as many operations as the input holds.</summary>
    /// <param name="input">Contiguous bytes, beginning with an operation.</param>
    /// <param name="handler">Called for each operation, in order.</param>
    /// <param name="consumed">Bytes of the operations that are done.</param>
    /// <param name="needed">
    /// If more data is needed: the length that the incomplete operation must reach before parsing can advance; 0 if unknown or no data is needed.
    /// </param>
    /// <param name="error">The protocol error, if any.</param>
    public ParseStatus Parse(ReadOnlySpan<byte> input, ref THandler handler, out int consumed, out int needed, out ProtocolError error)
    {
        consumed = 0;
        needed = 0;
        error = ProtocolError.None;
        while (consumed < input.Length)
        {
            var rest = input[consumed..];
            var status = TryParsePlainPublish(rest, ref handler, out var length, out error)
                ? error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError
                : ParseOne(rest, ref handler, out length, out error);
            if (status != ParseStatus.Complete)
            {
                needed = length;
                consumed += error == ProtocolError.Stalled ? length : 0;
                return status;
            }

            consumed += length;
        }

        return ParseStatus.Complete;
    }

    /// <summary>
    /// Parses a whole publish in the one spelling that client libraries use. Whatever else comes, wrong or just unusual, is left to <see cref="ParseOne"/>,
    /// which takes twice as long for a small message.
    /// </summary>
    /// <remarks>The loop is the caller's: the runtime optimizes a method after a number of calls, and a thousand reads can be a million messages.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryParsePlainPublish(ReadOnlySpan<byte> input, ref THandler handler, out int length, out ProtocolError error)
    {
        const int SubjectStart = 4;
        (length, error) = (0, ProtocolError.None);
        if (input is not [(byte)'P', (byte)'U', (byte)'B', (byte)' ', ..] || handler.IsConnectRequired)
        {
            return false;
        }

        if (!TryReadPlain(input, SubjectStart, out var subject, out var replyTo, out var digits, out var lineEnd, out var size)
            || size > maxPayloadBytes || lineEnd - SubjectStart > maxControlLineBytes)
        {
            return false;
        }

        handler.OnControlLine("pub"u8, input[SubjectStart..lineEnd]);
        length = lineEnd + size + 4;
        error = handler.OnPublish(new PublishCommand
        {
            Subject = subject,
            ReplyTo = replyTo,
            TotalSizeDigits = digits,
            Payload = input.Slice(lineEnd + 2, size),
        });
        return true;
    }

    private ParseStatus ParseOne(ReadOnlySpan<byte> input, ref THandler handler, out int length, out ProtocolError error)
    {
        var first = (byte)(input[0] | 0x20);
        length = 0;
        if (first != (byte)'c' && handler.IsConnectRequired && !handler.TryAdmitGuest())
        {
            error = ProtocolError.AuthorizationViolation;
            return ParseStatus.ProtocolError;
        }

        var second = input.Length > 1 ? (byte)(input[1] | 0x20) : (byte)0;
        switch (first)
        {
            case (byte)'p' when second == (byte)'u' || second == 0:
                return ParsePublish(input, "pub"u8, hasHeaders: false, ref handler, out length, out error);
            case (byte)'p' when second == (byte)'i':
                return ParseBare(input, "ping"u8, Verb.Ping, ref handler, out length, out error);
            case (byte)'p':
                return ParseBare(input, "pong"u8, Verb.Pong, ref handler, out length, out error);
            case (byte)'h':
                return ParsePublish(input, "hpub"u8, hasHeaders: true, ref handler, out length, out error);
            case (byte)'s':
                return ParseWithArguments(input, "sub"u8, Verb.Subscribe, ref handler, out length, out error);
            case (byte)'u':
                return ParseWithArguments(input, "unsub"u8, Verb.Unsubscribe, ref handler, out length, out error);
            case (byte)'c':
                return ParseWithArguments(input, "connect"u8, Verb.Connect, ref handler, out length, out error);
            case (byte)'i':
                return ParseWithArguments(input, "info"u8, Verb.Info, ref handler, out length, out error);
            case (byte)'+' when input[0] == (byte)'+':
                return ParseBare(input, "+ok"u8, Verb.Ok, ref handler, out length, out error);
            case (byte)'-' when input[0] == (byte)'-':
                return ParseWithArguments(input, "-err"u8, Verb.Error, ref handler, out length, out error);
            default:
                error = ProtocolError.UnknownOperation;
                return ParseStatus.ProtocolError;
        }
    }

    private ParseStatus ParsePublish(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, bool hasHeaders, ref THandler handler, out int length, out ProtocolError error)
    {
        var status = ReadLine(input, verb, needsSeparator: true, ref handler, out var line, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        var arguments = new ArgumentList(line);
        var sizeCount = hasHeaders ? 2 : 1;
        var headerBytes = 0;
        var bodyBytes = 0;
        var isWellFormed = (arguments.Count == 1 + sizeCount || arguments.Count == 2 + sizeCount)
            && TryParseSize(arguments[arguments.Count - 1], out bodyBytes)
            && (!hasHeaders || (TryParseSize(arguments[arguments.Count - 2], out headerBytes) && headerBytes <= bodyBytes));
        if (!isWellFormed)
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

        error = handler.OnPublish(new PublishCommand
        {
            Subject = arguments[0],
            ReplyTo = arguments.Count == 2 + sizeCount ? arguments[1] : default,
            HeaderSizeDigits = hasHeaders ? arguments[arguments.Count - 2] : default,
            TotalSizeDigits = arguments[arguments.Count - 1],
            Headers = body[..headerBytes],
            Payload = body[headerBytes..bodyBytes],
        });
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    /// <summary>Parses a verb without arguments; the rest of its line is ignored.</summary>
    private static ParseStatus ParseBare(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, Verb meaning, ref THandler handler, out int length, out ProtocolError error)
    {
        var status = ReadBare(input, verb, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        error = meaning switch
        {
            Verb.Ping => handler.OnPing(),
            Verb.Pong => handler.OnPong(),
            _ => ProtocolError.None,
        };
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    private ParseStatus ParseWithArguments(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, Verb meaning, ref THandler handler, out int length, out ProtocolError error)
    {
        var needsSeparator = meaning is not (Verb.Connect or Verb.Info);
        var status = ReadLine(input, verb, needsSeparator, ref handler, out var line, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        error = meaning switch
        {
            Verb.Subscribe => Subscribe(line, ref handler),
            Verb.Unsubscribe => Unsubscribe(line, ref handler),
            Verb.Connect => handler.OnConnect(line),
            Verb.Info => handler.OnInfo(line),
            _ => ProtocolError.ErrorFromClient,
        };
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    private static ProtocolError Subscribe(ReadOnlySpan<byte> line, ref THandler handler)
    {
        var arguments = new ArgumentList(line);
        return arguments.Count switch
        {
            2 => handler.OnSubscribe(arguments[0], default, arguments[1]),
            3 => handler.OnSubscribe(arguments[0], arguments[1], arguments[2]),
            _ => ProtocolError.BadArguments,
        };
    }

    private static ProtocolError Unsubscribe(ReadOnlySpan<byte> line, ref THandler handler)
    {
        var arguments = new ArgumentList(line);
        if (arguments.Count is not (1 or 2))
        {
            return ProtocolError.BadArguments;
        }

        var maxDeliveries = arguments.Count == 2 && TryParseSize(arguments[1], out var max) ? max : 0;
        return handler.OnUnsubscribe(arguments[0], maxDeliveries);
    }

    /// <summary>Reads a verb and its line, and shows it to the handler.</summary>
    private ParseStatus ReadLine(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, bool needsSeparator, ref THandler handler,
        out ReadOnlySpan<byte> line, out int length, out ProtocolError error)
    {
        var status = Read(input, verb, needsSeparator, maxControlLineBytes, out line, out length, out error);
        if (status == ParseStatus.Complete)
        {
            handler.OnControlLine(verb, line);
        }

        return status;
    }

    private enum Verb
    {
        Ping,
        Pong,
        Ok,
        Subscribe,
        Unsubscribe,
        Connect,
        Info,
        Error,
    }
}

/// <summary>
/// Operations of a client. Spans are valid only during the call. Each answers <see cref="ProtocolError.None"/>, or the error that ends parsing.
/// </summary>
public interface IClientCommandHandler
{
    /// <summary>Whether only CONNECT is allowed, because the client has not logged in.</summary>
    bool IsConnectRequired { get; }

    /// <summary>Logs in a client that begins with another operation, as a person at a terminal does; false if that takes credentials.</summary>
    bool TryAdmitGuest();

    /// <summary>
    /// Called with the line of each operation except PING, PONG and +OK, before the line is examined and the operation carried out. Called repeatedly
    /// while the payload is incomplete. For handlers that only observe.
    /// </summary>
    void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments);

    /// <summary><c>CONNECT {json}</c></summary>
    ProtocolError OnConnect(ReadOnlySpan<byte> json);

    /// <summary><c>INFO {json}</c></summary>
    ProtocolError OnInfo(ReadOnlySpan<byte> json);

    /// <summary><c>PING</c></summary>
    ProtocolError OnPing();

    /// <summary><c>PONG</c></summary>
    ProtocolError OnPong();

    /// <summary><c>SUB subject [queue group] sid</c>; the queue group is empty where none is given.</summary>
    ProtocolError OnSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid);

    /// <summary><c>UNSUB sid [max]</c>; a max of 0 unsubscribes now, and a max that is not a number counts as 0.</summary>
    ProtocolError OnUnsubscribe(ReadOnlySpan<byte> sid, int maxDeliveries);

    /// <summary><c>PUB</c> or <c>HPUB</c> with all of its payload.</summary>
    ProtocolError OnPublish(in PublishCommand command);
}

/// <summary><c>PUB subject [reply] n</c> or <c>HPUB subject [reply] h n</c>, as views over the input.</summary>
public readonly ref struct PublishCommand
{
    /// <summary>Where to publish.</summary>
    public ReadOnlySpan<byte> Subject { get; init; }

    /// <summary>Where answers go; empty for none.</summary>
    public ReadOnlySpan<byte> ReplyTo { get; init; }

    /// <summary>The size of the header block as written; empty for PUB.</summary>
    public ReadOnlySpan<byte> HeaderSizeDigits { get; init; }

    /// <summary>The size of headers and payload as written.</summary>
    public ReadOnlySpan<byte> TotalSizeDigits { get; init; }

    /// <summary>The header block, unexamined; empty for none.</summary>
    public ReadOnlySpan<byte> Headers { get; init; }

    /// <summary>The body without headers.</summary>
    public ReadOnlySpan<byte> Payload { get; init; }
}
