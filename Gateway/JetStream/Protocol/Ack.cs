using System.Buffers.Text;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The numbers of a delivered message, which come back with its ack.</summary>
/// <param name="DeliveryCount">How often the message was delivered, this time included.</param>
/// <param name="StreamSequence">The message's sequence in the stream.</param>
/// <param name="ConsumerSequence">The number of this delivery among the consumer's deliveries.</param>
/// <param name="Timestamp">When the message was stored, in Unix nanoseconds.</param>
/// <param name="PendingCount">Messages that the consumer has still to send.</param>
internal readonly record struct AckNumbers(ulong DeliveryCount, ulong StreamSequence, ulong ConsumerSequence, long Timestamp, ulong PendingCount);

/// <summary>
/// The subject on which a client acknowledges a message, which also carries the message's metadata: <c>$JS.ACK.stream.consumer.deliveries.stream
/// sequence.consumer sequence.timestamp.pending</c>. The long form has the domain and a hash of the account before the stream, and may have more at its end.
/// </summary>
internal readonly ref struct AckSubject
{
    /// <summary>Most bytes that the numbers after the prefix can take.</summary>
    public const int MaxNumberBytes = (5 * 20) + 4;

    public ReadOnlySpan<byte> Stream { get; private init; }

    public ReadOnlySpan<byte> Consumer { get; private init; }

    public AckNumbers Numbers { get; private init; }

    /// <summary>Whether the subject names a domain and an account.</summary>
    public bool IsLong { get; private init; }

    /// <summary>The tokens of the long form after the numbers; empty for none.</summary>
    public ReadOnlySpan<byte> Mark { get; private init; }

    /// <summary>Common prefix of all ack subjects of a consumer, with the dot behind its name.</summary>
    public static byte[] PrefixOf(string stream, string consumer) => Encoding.UTF8.GetBytes($"$JS.ACK.{stream}.{consumer}.");

    /// <summary>Writes a subject and returns its length.</summary>
    public static int Write(Span<byte> target, ReadOnlySpan<byte> prefix, in AckNumbers numbers)
    {
        prefix.CopyTo(target);
        var length = WriteNumber(target, prefix.Length, numbers.DeliveryCount);
        target[length++] = SubjectRules.Separator;
        length = WriteNumber(target, length, numbers.StreamSequence);
        target[length++] = SubjectRules.Separator;
        length = WriteNumber(target, length, numbers.ConsumerSequence);
        target[length++] = SubjectRules.Separator;
        length = WriteNumber(target, length, (ulong)numbers.Timestamp);
        target[length++] = SubjectRules.Separator;
        return WriteNumber(target, length, numbers.PendingCount);
    }

    /// <summary>Parses an ack subject; false for any other subject.</summary>
    public static bool TryParse(ReadOnlySpan<byte> subject, out AckSubject ack)
    {
        ack = default;
        if (!subject.StartsWith("$JS.ACK."u8))
        {
            return false;
        }

        var rest = subject["$JS.ACK.".Length..];
        var isLong = rest.Count(SubjectRules.Separator) >= 8;
        if (isLong)
        {
            TakeToken(ref rest);
            TakeToken(ref rest);
        }

        var stream = TakeToken(ref rest);
        var consumer = TakeToken(ref rest);
        if (!TryTakeNumber(ref rest, out var deliveries) || !TryTakeNumber(ref rest, out var streamSequence)
            || !TryTakeNumber(ref rest, out var consumerSequence) || !TryTakeNumber(ref rest, out var timestamp)
            || !TryTakeNumber(ref rest, out var pending) || !(isLong || rest.IsEmpty))
        {
            return false;
        }

        ack = new()
        {
            Stream = stream,
            Consumer = consumer,
            IsLong = isLong,
            Mark = rest,
            Numbers = new(deliveries, streamSequence, consumerSequence, (long)timestamp, pending),
        };
        return true;
    }

    private static int WriteNumber(Span<byte> target, int position, ulong number) => number.TryFormat(target[position..], out var length)
        ? position + length
        : throw new ArgumentException("There is no room for the subject.");

    private static ReadOnlySpan<byte> TakeToken(scoped ref ReadOnlySpan<byte> rest)
    {
        var dot = rest.IndexOf(SubjectRules.Separator);
        var token = dot < 0 ? rest : rest[..dot];
        rest = dot < 0 ? default : rest[(dot + 1)..];
        return token;
    }

    private static bool TryTakeNumber(scoped ref ReadOnlySpan<byte> rest, out ulong number)
    {
        // The parser stops at the dot by itself, which saves a search for each of the five numbers of an ack.
        var isNumber = Utf8Parser.TryParse(rest, out number, out var length) && (length == rest.Length || rest[length] == SubjectRules.Separator);
        rest = rest[Math.Min(length + 1, rest.Length)..];
        return isNumber;
    }
}

/// <summary>Body of a client's ack.</summary>
internal readonly ref struct AckBody
{
    public AckKind Kind { get; private init; }

    /// <summary>Delay before a refused message is redelivered; null for none.</summary>
    public TimeSpan? Delay { get; private init; }

    /// <summary>The reason of <see cref="AckKind.Terminate"/>; the pull request of <see cref="AckKind.Next"/>.</summary>
    public ReadOnlySpan<byte> Argument { get; private init; }

    public static AckBody Parse(ReadOnlySpan<byte> body) => body switch
    {
        _ when body.IsEmpty || body.SequenceEqual("+ACK"u8) || body.SequenceEqual("+OK"u8) => new() { Kind = AckKind.Ack },
        _ when body.StartsWith("+NXT"u8) => new() { Kind = AckKind.Next, Argument = ArgumentOf(body, "+NXT"u8) },
        _ when body.StartsWith("-NAK"u8) => new() { Kind = AckKind.Refuse, Delay = ReadDelay(ArgumentOf(body, "-NAK"u8)) },
        _ when body.SequenceEqual("+WPI"u8) => new() { Kind = AckKind.Progress },
        _ when body.StartsWith("+TERM"u8) => new() { Kind = AckKind.Terminate, Argument = ArgumentOf(body, "+TERM"u8) },
        _ => default,
    };

    private static ReadOnlySpan<byte> ArgumentOf(ReadOnlySpan<byte> body, ReadOnlySpan<byte> verb) => body[verb.Length..].Trim(" \t\r\n"u8);

    /// <summary>Reads the delay of a <c>-NAK</c>; null if it is missing or malformed.</summary>
    private static TimeSpan? ReadDelay(ReadOnlySpan<byte> options) =>
        options is [(byte)'{', ..] ? ApiJson.TryRead<NakOptions>(options, out var read) ? read.Delay : null
        : !options.IsEmpty && GoDuration.TryParse(Encoding.UTF8.GetString(options), out var delay) ? delay
        : null;
}

internal enum AckKind
{
    /// <summary>An unknown body. It has no effect, but a client that waits for a reply gets one.</summary>
    Unknown,
    Ack,

    /// <summary>Redeliver the message.</summary>
    Refuse,

    /// <summary>The client is still working on the message.</summary>
    Progress,

    /// <summary>Never redeliver the message.</summary>
    Terminate,

    /// <summary>Acknowledges the message and pulls more.</summary>
    Next,
}

/// <summary>Options behind <c>-NAK</c>.</summary>
internal sealed record NakOptions
{
    public TimeSpan Delay { get; init; }
}
