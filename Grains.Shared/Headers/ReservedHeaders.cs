namespace Bayou.Grains.Shared.Headers;

/// <summary>
/// Headers and subjects that only the server may write; docs/reference/compatibility.md has the list. From a client they must have no effect, even after a copy
/// or a backup. So headers in which a stream keeps its own state are dropped, and a message that looks like an advisory, a republished message or a dead letter
/// is marked as a client's.
/// </summary>
public static class ReservedHeaders
{
    private static readonly string[] StateHeaders = ["Nats-Stream-Source:", "Nats-Counter-Sources:", "Nats-Marker-Reason:", DeadLetterHeaders.Prefix];

    /// <summary>The headers of a NATS Streaming client's message that looks like a dead letter.</summary>
    public static ReadOnlySpan<byte> ClientHeaders => "NATS/1.0\r\nBayou-Published-By: client\r\n\r\n"u8;

    private static ReadOnlySpan<byte> Mark => "Bayou-Published-By"u8;

    /// <summary>Whether a header is the server's, by its name after <c>Nats-</c>.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("Stream-Source"u8) || name.SequenceEqual("Counter-Sources"u8) || name.SequenceEqual("Marker-Reason"u8)
        || name.SequenceEqual("Subject"u8) || name.StartsWith("Dead-Letter-"u8);

    public static bool IsEvent(ReadOnlySpan<byte> subject) => subject.StartsWith("$JS.EVENT."u8);

    /// <summary>Whether a reply subject has the form in which a dead letter names its origin.</summary>
    public static bool IsDeadLetter(ReadOnlySpan<byte> replyTo) => !replyTo.IsEmpty && replyTo.IndexOf("?sequence="u8) >= 0;

    /// <summary>The headers to store for a published message that has reserved ones, or the subject of an event.</summary>
    public static byte[] Disarm(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> subject, bool isFromClient)
    {
        var isImitation = isFromClient && !IsFromClient(headers) && (IsEvent(subject) || !HeaderBlock.Find(headers, "Nats-Subject"u8).IsEmpty);
        return HeaderBlock.Rewrite(headers, HeaderBlock.Line(Mark, isImitation ? "client"u8 : []), StateHeaders);
    }

    /// <summary>Removes the header in which a service import has named the requester; empty if no other header is left.</summary>
    public static byte[] WithoutRequester(ReadOnlySpan<byte> headers) =>
        HeaderBlock.Rewrite(headers, "", "Nats-Request-Info:") is var rest && rest.AsSpan().SequenceEqual("NATS/1.0\r\n\r\n"u8) ? [] : rest;

    /// <summary>Whether a stored message only looks like one of the server's.</summary>
    public static bool IsFromClient(ReadOnlySpan<byte> headers) => !HeaderBlock.Find(headers, Mark).IsEmpty;
}
