using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Protocol;

/// <summary>One message on its way from a publisher to its receivers; a view over the publisher's buffer.</summary>
public readonly ref struct PublishedMessage
{
    /// <summary>The sender of the message; null when the server itself published it.</summary>
    public IPublisher? Publisher { get; init; }

    /// <summary>Whether the message came from another account through a service import; no stream import carries it further.</summary>
    internal bool IsImported { get; init; }

    /// <summary>Whether a stream of another account takes it from a stream import. Its publisher does not know of that stream.</summary>
    public bool IsCaptured { get; init; }

    /// <summary>Whether it came from an account that does not share the details of its clients with this one.</summary>
    public bool IsAnonymous { get; init; }

    /// <summary>Counts only for a message without a <see cref="Publisher"/>.</summary>
    public RequestRight Right { get; init; }

    /// <summary>
    /// Whether this server has sent it, and does not mean it as a request in this account. A client may have chosen its subject, as that of a reply, a
    /// consumer, a snapshot or a republish, and no permission was checked for that.
    /// </summary>
    public bool IsOwnOutput => Publisher is null && Right != RequestRight.OwnAccount && !(Right == RequestRight.OtherAccounts && IsImported);

    /// <summary>
    /// Whether a server has read it from a stream: a delivery, a republished message or the answer to a direct get. Another server does not say so, and its
    /// messages are known by their form.
    /// </summary>
    public bool IsFromStream => !StoredSubject.IsEmpty
        || (!Headers.IsEmpty && ReplyTo.IsEmpty && Publisher is not { Kind: ConnectionKind.Client } && !HeaderBlock.Find(Headers, "Nats-Stream"u8).IsEmpty);

    /// <summary>Whether it comes from a stream with headers by which another stream would remove or schedule messages.</summary>
    public bool HasSpentHeaders => !Headers.IsEmpty && IsFromStream && (Headers.IndexOf("\nNats-Rollup:"u8) >= 0 || Headers.IndexOf("\nNats-Schedule"u8) >= 0);

    /// <summary>
    /// Whether the server's services may take it as a request or an ack. Another server does not say what is its own output, so its statuses and chunks of
    /// snapshots are known by their form.
    /// </summary>
    public bool MayBeRequest => !IsOwnOutput && !IsFromStream
        && (ReplyTo.IsEmpty || !(ReplyTo.StartsWith("$JS.ACK."u8) || ReplyTo.StartsWith("$JS.SNAPSHOT.ACK."u8))) && !HeaderBlock.HasStatusCode(Headers);

    /// <summary>A header block that names the sender, as far as this account may know it.</summary>
    public byte[] SenderBlock => Publisher is null ? SenderHeader.OfServer.Block : IsAnonymous ? Publisher.Sender.AnonymousBlock : Publisher.Sender.Block;

    /// <summary>Where the message was published.</summary>
    public ReadOnlySpan<byte> Subject { get; init; }

    /// <summary>
    /// Subject that receivers see, if that is not where the message was published: a stream's message comes to an inbox under the subject that it was stored
    /// with.
    /// </summary>
    public ReadOnlySpan<byte> StoredSubject { get; init; }

    /// <summary>Where an answer goes; empty for none.</summary>
    public ReadOnlySpan<byte> ReplyTo { get; init; }

    /// <summary>The header block as sent, with its blank line; empty for none.</summary>
    public ReadOnlySpan<byte> Headers { get; init; }

    /// <summary>The body without headers.</summary>
    public ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>The subject that receivers see.</summary>
    public ReadOnlySpan<byte> ShownSubject => StoredSubject.IsEmpty ? Subject : StoredSubject;

    /// <summary>Decimal length of the header block as the publisher wrote it: sizes are echoed, never formatted again.</summary>
    internal ReadOnlySpan<byte> HeaderSizeDigits { get; init; }

    /// <summary>Decimal length of headers and payload as the publisher wrote it.</summary>
    internal ReadOnlySpan<byte> TotalSizeDigits { get; init; }

    /// <summary>The message as a stream may take it. Its publisher had the right to roll up and to schedule in its first stream only.</summary>
    public PublishedMessage WithoutSpentHeaders() =>
        this with { Headers = HeaderBlock.WithoutStatus(HeaderBlock.Rewrite(Headers, "", "Nats-Rollup:", "Nats-Schedule")) };

    /// <summary>The same message under another subject.</summary>
    internal PublishedMessage As(ReadOnlySpan<byte> subject) => new()
    {
        Publisher = Publisher,
        IsImported = IsImported,
        IsAnonymous = IsAnonymous,
        Right = Right,
        Subject = subject,
        StoredSubject = StoredSubject,
        ReplyTo = ReplyTo,
        Headers = Headers,
        Payload = Payload,
        HeaderSizeDigits = HeaderSizeDigits,
        TotalSizeDigits = TotalSizeDigits,
    };

    /// <summary>A copy with other headers, and the sizes that follow from them.</summary>
    internal PublishedMessage WithHeaders(ReadOnlySpan<byte> headers) =>
        this with { Headers = headers, HeaderSizeDigits = DigitsOf(headers.Length), TotalSizeDigits = DigitsOf(headers.Length + Payload.Length) };

    internal static byte[] DigitsOf(int size) => Encoding.ASCII.GetBytes(size.ToString(CultureInfo.InvariantCulture));

    /// <summary>A copy with the size digits set, for messages whose sizes the server formats because no publisher wrote them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal PublishedMessage WithSizes(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> total) => new()
    {
        Publisher = Publisher,
        IsImported = IsImported,
        IsAnonymous = IsAnonymous,
        Right = Right,
        Subject = Subject,
        StoredSubject = StoredSubject,
        ReplyTo = ReplyTo,
        Headers = Headers,
        Payload = Payload,
        HeaderSizeDigits = headers,
        TotalSizeDigits = total,
    };
}
