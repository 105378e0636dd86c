using System.Globalization;
using System.Text;
using Bayou.Records;

namespace Bayou.Grains.Shared.Headers;

/// <summary>The headers in which a consumer's dead letter names its origin. They are among the <see cref="ReservedHeaders"/>.</summary>
/// <param name="Stream">The stream of the original, without its account.</param>
/// <param name="Consumer">The consumer that gave it up.</param>
/// <param name="Sequence">The original's sequence.</param>
/// <param name="Timestamp">When the original was stored, in Unix nanoseconds.</param>
/// <param name="Deliveries">How often it was delivered.</param>
/// <param name="IsTerminated">Whether a client ended it, and not the delivery limit.</param>
/// <param name="Detail">The reason that the client gave; null for none.</param>
public sealed record DeadLetterHeaders(string Stream, string Consumer, ulong Sequence, long Timestamp, uint Deliveries, bool IsTerminated, string? Detail)
{
    public const string Prefix = "Nats-Dead-Letter-";

    /// <summary>Most bytes of a client's reason that are kept.</summary>
    public const int MaxDetailBytes = 512;

    /// <summary>These come from clients, and so have names that encryption at rest hides.</summary>
    private const string ClientPrefix = "Bayou-Dead-Letter-";

    private static ReadOnlySpan<byte> ReservedEnd => [0xFF, (byte)'\r', (byte)'\n'];

    public string Reason => IsTerminated ? "terminated" : "max_deliver";

    /// <summary>The lines by which the letters of a consumer are searched for.</summary>
    public static string LinesOf(string stream, string consumer) =>
        HeaderBlock.Line($"{Prefix}Stream", stream) + HeaderBlock.Line($"{Prefix}Consumer", consumer);

    /// <summary>An id that neither a header nor a client of NATS Streaming can spell. Otherwise a publisher could have a copy taken for a repetition.</summary>
    public static byte[] Reserve(string id) => [.. Encoding.UTF8.GetBytes(id), .. ReservedEnd];

    /// <summary>Whether a message id is that of a letter, or of a copy that is sent again.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> id) => id.EndsWith(ReservedEnd);

    /// <summary>Whether a message is a letter as its consumer stores it. Copies of it in other streams lack the reserved id.</summary>
    public static bool IsLetter(in Record message) => IsReserved(message.MessageId) && !SaysResent(message);

    /// <summary>Reads the headers of a message; null if it is no dead letter.</summary>
    public static DeadLetterHeaders? Read(ReadOnlySpan<byte> headers) =>
        HeaderBlock.FindText(headers, "Nats-Dead-Letter-Stream"u8) is { } stream && HeaderBlock.FindText(headers, "Nats-Dead-Letter-Consumer"u8) is { } consumer
        && ulong.TryParse(HeaderBlock.Find(headers, "Nats-Dead-Letter-Sequence"u8), CultureInfo.InvariantCulture, out var sequence)
        && long.TryParse(HeaderBlock.Find(headers, "Nats-Dead-Letter-Time"u8), CultureInfo.InvariantCulture, out var timestamp)
        && uint.TryParse(HeaderBlock.Find(headers, "Nats-Dead-Letter-Deliveries"u8), CultureInfo.InvariantCulture, out var deliveries)
            ? new(
                stream, consumer, sequence, timestamp, deliveries, HeaderBlock.Find(headers, "Nats-Dead-Letter-Reason"u8).SequenceEqual("terminated"u8),
                HeaderBlock.FindText(headers, "Bayou-Dead-Letter-Detail"u8))
            : null;

    /// <summary>The headers of a letter as they go back to its stream. Workers know a repeat by its publisher's id, so the given one is a fallback.</summary>
    public static byte[] Remove(ReadOnlySpan<byte> headers, string id)
    {
        var own = HeaderBlock.Find(headers, "Bayou-Dead-Letter-Msg-Id"u8);
        byte[] added =
        [
            .. HeaderBlock.Line("Nats-Msg-Id"u8, own.IsEmpty ? Encoding.UTF8.GetBytes(id) : own),
            .. HeaderBlock.Line("Nats-Dead-Letter-Resent"u8, "1"u8),
        ];
        return HeaderBlock.Rewrite(headers, added.AsSpan(), "Nats-", ClientPrefix);
    }

    /// <summary>
    /// Whether a message is a dead letter that was sent again for one consumer alone, whose name is then in its reply field.
    /// </summary>
    public static bool IsResent(in Record message) => !message.ReplyTo.IsEmpty && SaysResent(message);

    /// <summary>The same in a work queue, where it is for the consumer that has its subject. Copies of it in other streams lack the reserved id.</summary>
    public static bool IsResentJob(in Record message) => IsReserved(message.MessageId) && SaysResent(message);

    /// <summary>Whether a consumer has to skip a message, since it is a letter that was sent again for another.</summary>
    public static bool IsResentForAnother(in Record message, string consumer) => IsResent(message) && Encoding.UTF8.GetString(message.ReplyTo) != consumer;

    /// <summary>The headers of the letter. Those that the original's stream has acted on are left out, or the next stream would act on them too.</summary>
    /// <remarks>The owner of a consumer chooses where its letters go, so the original's sender is not vouched for.</remarks>
    public byte[] AddTo(ReadOnlySpan<byte> original, string id)
    {
        var lines = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Msg-Id: {id}\r\n{LinesOf(Stream, Consumer)}{Prefix}Sequence: {Sequence}\r\n{Prefix}Time: {Timestamp}\r\n"
                + $"{Prefix}Deliveries: {Deliveries}\r\n{Prefix}Reason: {Reason}\r\n");
        var detail = string.Concat((Detail ?? "").Select(static letter => char.IsControl(letter) ? ' ' : letter));
        byte[] added =
        [
            .. Encoding.UTF8.GetBytes(lines),
            .. HeaderBlock.Line("Bayou-Dead-Letter-Detail"u8, Encoding.UTF8.GetBytes(detail)),
            .. HeaderBlock.Line("Bayou-Dead-Letter-Msg-Id"u8, HeaderBlock.Find(original, "Nats-Msg-Id"u8)),
        ];
        return HeaderBlock.Rewrite(SenderHeader.Distrust(original), added.AsSpan(), "Nats-", ClientPrefix);
    }

    private static bool SaysResent(in Record message) => !HeaderBlock.Find(message.Headers, "Nats-Dead-Letter-Resent"u8).IsEmpty;
}
