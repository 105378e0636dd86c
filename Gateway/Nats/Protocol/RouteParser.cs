using System.Runtime.CompilerServices;
using static Bayou.Gateway.Protocol.ControlLine;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Turns another server's bytes into calls, in the manner of <see cref="ClientParser{THandler}"/>: stateless, and an operation that
/// is not all there yet is left in the input.
/// </summary>
/// <remarks>
/// <code>
/// CONNECT {json}    INFO {json}     PING, PONG, +OK     -ERR text
/// RS+ account subject [queue weight]
/// RS- account subject [queue]
/// RMSG account subject [reply] n                        payload \r\n
/// RMSG account subject + reply queue ... n              payload \r\n
/// RMSG account subject | queue ... n                    payload \r\n
/// HMSG (as RMSG, but) ... h n                           headers payload \r\n
/// A+ account, A- account                                between clusters; they add nothing to RS+ and RS-
/// LS+ origin account subject [queue weight]             for a leaf cluster behind the sender
/// LS- [origin] account subject [queue]
/// LMSG origin (as HMSG)                                 h may be 0
/// </code>
/// A leaf connection has <c>LS+</c>, <c>LS-</c>, <c>LMSG</c> and <c>HMSG</c> in the place of the first four, without origin and account.
/// </remarks>
/// <typeparam name="THandler">Receives the calls; a struct, so that they can be inlined.</typeparam>
internal readonly struct RouteParser<THandler>(int maxControlLineBytes, int maxPayloadBytes, bool isOfLeaf = false)
    where THandler : struct, IRouteCommandHandler
{
    /// <inheritdoc cref="ClientParser{THandler}.Parse"/>
    public ParseStatus Parse(ReadOnlySpan<byte> input, ref THandler handler, out int consumed, out int needed, out ProtocolError error)
    {
        consumed = 0;
        needed = 0;
        error = ProtocolError.None;
        while (consumed < input.Length)
        {
            var status = !TryParsePlainMessage(input[consumed..], ref handler, out var length, out error)
                ? ParseOne(input[consumed..], ref handler, out length, out error)
                : error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
            if (status != ParseStatus.Complete)
            {
                needed = length;
                return status;
            }

            consumed += length;
        }

        return ParseStatus.Complete;
    }

    /// <summary>
    /// Parses a whole message without headers and queue groups, in the one spelling that servers use. All else is left to <see cref="ParseOne"/>.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryParsePlainMessage(ReadOnlySpan<byte> input, ref THandler handler, out int length, out ProtocolError error)
    {
        const int LineStart = 5;
        (length, error) = (0, ProtocolError.None);
        if (input is not [var first, (byte)'M', (byte)'S', (byte)'G', (byte)' ', ..] || first != (isOfLeaf ? 'L' : 'R') || handler.IsConnectRequired)
        {
            return false;
        }

        var accountEnd = LineStart;
        if ((!isOfLeaf && !TryFindBlank(input, LineStart, out accountEnd))
            || !TryReadPlain(input, isOfLeaf ? LineStart : accountEnd + 1, out var subject, out var replyTo, out var digits, out var lineEnd, out var size)
            || size > maxPayloadBytes || lineEnd - LineStart > maxControlLineBytes)
        {
            return false;
        }

        handler.OnControlLine(isOfLeaf ? "lmsg"u8 : "rmsg"u8, input[LineStart..lineEnd]);
        length = lineEnd + size + 4;
        error = handler.OnMessage(new RouteMessageCommand
        {
            Account = input[LineStart..accountEnd],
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
        if (first != (byte)'c' && handler.IsConnectRequired)
        {
            return Fail(ProtocolError.AuthorizationViolation, out error);
        }

        var second = input.Length > 1 ? (byte)(input[1] | 0x20) : (byte)0;
        var third = input.Length > 2 ? input[2] : (byte)0;
        return first switch
        {
            (byte)'r' or (byte)'a' when isOfLeaf => Fail(ProtocolError.UnknownOperation, out error),
            (byte)'l' when second != (byte)'s' => ParseMessage(input, "lmsg"u8, hasHeaders: !isOfLeaf, ref handler, out length, out error),
            (byte)'l' when third == (byte)'-' => ParseLine(input, "ls-"u8, Verb.LeafInterestEnded, ref handler, out length, out error),
            (byte)'l' => ParseLine(input, "ls+"u8, Verb.LeafInterest, ref handler, out length, out error),
            (byte)'r' when second != (byte)'s' => ParseMessage(input, "rmsg"u8, hasHeaders: false, ref handler, out length, out error),
            (byte)'r' when third == (byte)'-' => ParseLine(input, "rs-"u8, Verb.InterestEnded, ref handler, out length, out error),
            (byte)'r' => ParseLine(input, "rs+"u8, Verb.Interest, ref handler, out length, out error),
            (byte)'h' => ParseMessage(input, "hmsg"u8, hasHeaders: true, ref handler, out length, out error),
            (byte)'p' when second == (byte)'o' => ParseBare(input, "pong"u8, Verb.Pong, ref handler, out length, out error),
            (byte)'p' => ParseBare(input, "ping"u8, Verb.Ping, ref handler, out length, out error),
            (byte)'i' => ParseLine(input, "info"u8, Verb.Info, ref handler, out length, out error),
            (byte)'c' => ParseLine(input, "connect"u8, Verb.Connect, ref handler, out length, out error),
            (byte)'a' when input.Length > 1 && input[1] == (byte)'-' => ParseLine(input, "a-"u8, Verb.Ignored, ref handler, out length, out error),
            (byte)'a' => ParseLine(input, "a+"u8, Verb.Ignored, ref handler, out length, out error),
            _ when input[0] == (byte)'+' => ParseBare(input, "+ok"u8, Verb.Ignored, ref handler, out length, out error),
            _ when input[0] == (byte)'-' => ParseLine(input, "-err"u8, Verb.Error, ref handler, out length, out error),
            _ => Fail(ProtocolError.UnknownOperation, out error),
        };
    }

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

    private ParseStatus ParseLine(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, Verb meaning, ref THandler handler, out int length, out ProtocolError error)
    {
        var needsSeparator = meaning is not (Verb.Connect or Verb.Info);
        var status = Read(input, verb, needsSeparator, maxControlLineBytes, out var line, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        handler.OnControlLine(verb, line);
        error = meaning switch
        {
            Verb.Interest => Interest(line, lead: 1, ref handler),
            Verb.InterestEnded => InterestEnded(line, lead: 1, ref handler),
            Verb.LeafInterest => Interest(line, isOfLeaf ? 0 : 2, ref handler),
            Verb.LeafInterestEnded => InterestEnded(line, isOfLeaf ? 0 : handler.EndsInterestByOrigin ? 2 : 1, ref handler),
            Verb.Info => handler.OnInfo(line),
            Verb.Connect => handler.OnConnect(line),
            Verb.Error => handler.OnError(line),
            _ => ProtocolError.None,
        };
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    /// <summary>Reads interest whose subject follows <paramref name="lead"/> other arguments: none, the account, or origin and account.</summary>
    private static ProtocolError Interest(ReadOnlySpan<byte> line, int lead, ref THandler handler)
    {
        var arguments = new ArgumentList(line);
        var (weight, hasGroup) = (0, arguments.Count == lead + 3);
        if (hasGroup ? !TryParseSize(arguments[lead + 2], out weight) : arguments.Count != lead + 1)
        {
            return ProtocolError.BadArguments;
        }

        return handler.OnInterest(
            lead == 2 ? arguments[0] : default, lead > 0 ? arguments[lead - 1] : default, arguments[lead], hasGroup ? arguments[lead + 1] : default, weight);
    }

    private static ProtocolError InterestEnded(ReadOnlySpan<byte> line, int lead, ref THandler handler)
    {
        var arguments = new ArgumentList(line);
        var hasGroup = arguments.Count == lead + 2;
        return !hasGroup && arguments.Count != lead + 1 ? ProtocolError.BadArguments : handler.OnInterestEnded(
            lead == 2 ? arguments[0] : default, lead > 0 ? arguments[lead - 1] : default, arguments[lead], hasGroup ? arguments[lead + 1] : default);
    }

    private ParseStatus ParseMessage(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, bool hasHeaders, ref THandler handler, out int length, out ProtocolError error)
    {
        var status = Read(input, verb, needsSeparator: true, maxControlLineBytes, out var line, out length, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        handler.OnControlLine(verb, line);

        var rest = line;
        var totalDigits = TakeLastWord(ref rest);
        var headerDigits = hasHeaders ? TakeLastWord(ref rest) : default;
        var origin = !isOfLeaf && verb[0] == (byte)'l' ? TakeWord(ref rest) : default;
        var account = isOfLeaf ? default : TakeWord(ref rest);
        var subject = TakeWord(ref rest);
        var headerBytes = 0;
        var bodyBytes = 0;
        var isTargetKnown = TryReadTarget(rest, out var replyTo, out var queueGroups);
        var isWellFormed = isTargetKnown
            && !subject.IsEmpty
            && TryParseSize(totalDigits, out bodyBytes)
            && (!hasHeaders || (TryParseSize(headerDigits, out headerBytes) && headerBytes <= bodyBytes));
        // Other servers take a carriage return for a blank, so a leaf could otherwise break the routes that its message goes on by.
        if (!isWellFormed || (isOfLeaf && line.Contains((byte)'\r')))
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

        error = handler.OnMessage(new RouteMessageCommand
        {
            Origin = origin,
            Account = account,
            Subject = subject,
            ReplyTo = replyTo,
            QueueGroups = queueGroups,
            HeaderSizeDigits = headerDigits,
            TotalSizeDigits = totalDigits,
            Headers = body[..headerBytes],
            Payload = body[headerBytes..bodyBytes],
        });
        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    /// <summary>Reads the part between subject and sizes: nothing, a reply subject, <c>+ reply queues</c> or <c>| queues</c>.</summary>
    private static bool TryReadTarget(ReadOnlySpan<byte> words, out ReadOnlySpan<byte> replyTo, out ReadOnlySpan<byte> queueGroups)
    {
        replyTo = TakeWord(ref words);
        queueGroups = words.TrimStart(Blanks);
        if (queueGroups.IsEmpty)
        {
            return true;
        }

        var hasReply = replyTo.SequenceEqual("+"u8);
        if (!hasReply && !replyTo.SequenceEqual("|"u8))
        {
            return false;
        }

        replyTo = hasReply ? TakeWord(ref queueGroups) : default;
        queueGroups = queueGroups.TrimStart(Blanks);
        return true;
    }

    private static ReadOnlySpan<byte> Blanks => " \t"u8;

    private static ReadOnlySpan<byte> TakeWord(scoped ref ReadOnlySpan<byte> words)
    {
        words = words.TrimStart(Blanks);
        var end = words.IndexOfAny((byte)' ', (byte)'\t');
        var word = end < 0 ? words : words[..end];
        words = words[word.Length..];
        return word;
    }

    private static ReadOnlySpan<byte> TakeLastWord(scoped ref ReadOnlySpan<byte> words)
    {
        words = words.TrimEnd(Blanks);
        var start = words.LastIndexOfAny((byte)' ', (byte)'\t') + 1;
        var word = words[start..];
        words = words[..start].TrimEnd(Blanks);
        return word;
    }

    private enum Verb
    {
        Ping,
        Pong,
        Interest,
        InterestEnded,
        LeafInterest,
        LeafInterestEnded,
        Connect,
        Info,
        Error,
        Ignored,
    }
}

/// <summary>
/// Operations of another server. Spans are valid only during the call. Each answers <see cref="ProtocolError.None"/>, or the error that ends
/// parsing.
/// </summary>
internal interface IRouteCommandHandler
{
    /// <summary>Whether only CONNECT is allowed, because the other server has not logged in.</summary>
    bool IsConnectRequired { get; }

    /// <summary>Whether <c>LS-</c> on a route names the origin, which older servers leave out.</summary>
    bool EndsInterestByOrigin { get; }

    /// <inheritdoc cref="IClientCommandHandler.OnControlLine"/>
    void OnControlLine(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments);

    /// <summary><c>CONNECT {json}</c>, from the server that dialed.</summary>
    ProtocolError OnConnect(ReadOnlySpan<byte> json);

    /// <summary><c>INFO {json}</c>: the first identifies the other server; later ones report changes, or a third server.</summary>
    ProtocolError OnInfo(ReadOnlySpan<byte> json);

    /// <summary><c>PING</c></summary>
    ProtocolError OnPing();

    /// <summary><c>PONG</c></summary>
    ProtocolError OnPong();

    /// <summary><c>RS+ account subject [queue weight]</c>: the other server wants such messages; origin and queue are empty where none is given.</summary>
    ProtocolError OnInterest(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight);

    /// <summary><c>RS- account subject [queue]</c>: the other server no longer wants such messages.</summary>
    ProtocolError OnInterestEnded(ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup);

    /// <summary><c>RMSG</c> or <c>HMSG</c> with all of its payload.</summary>
    ProtocolError OnMessage(in RouteMessageCommand command);

    /// <summary><c>-ERR 'text'</c>: the other server gives up on this route.</summary>
    ProtocolError OnError(ReadOnlySpan<byte> text);
}
