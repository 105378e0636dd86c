using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Handles a consumer's delivery from a leaf that may not publish to its <see cref="PublishedMessage.StoredSubject"/>. Subscribers and mirrors need that
/// subject, but no stream that captures the delivery may store it. A header tells that to the servers further on, which do not know the leaf's permissions.
/// A service import marks the deliveries of another account in the same way.
/// </summary>
public static class DeniedSubjects
{
    private const string Header = "Bayou-Denied-Subject:";

    /// <summary>Whether a stream must store a message under the subject that it was sent to, and without the header, which a client may have set.</summary>
    public static bool HasOne(in PublishedMessage message) =>
        (!message.StoredSubject.IsEmpty && message.Publisher is { } peer && (IsNeverMarked(message.Subject) || !peer.MayName(message.StoredSubject)))
        || IsMarked(message.Headers);

    /// <summary>The message as a stream is to store it.</summary>
    public static PublishedMessage Drop(scoped in PublishedMessage message) =>
        (message with { StoredSubject = default }).WithHeaders(Unmark(message.Headers.ToArray()));

    public static byte[] Unmark(byte[] headers) => !IsMarked(headers) ? headers
        : HeaderBlock.Rewrite(headers, "", Header) is var rest && rest.AsSpan().SequenceEqual("NATS/1.0\r\n\r\n"u8) ? [] : rest;

    internal static bool NeedsMark(in PublishedMessage message) => !message.StoredSubject.IsEmpty && !IsNeverMarked(message.Subject) && HasOne(message);

    internal static PublishedMessage Mark(scoped in PublishedMessage message) =>
        message.WithHeaders(HeaderBlock.Rewrite(message.Headers, $"{Header} true\r\n", Header));

    /// <summary>Deliveries to inboxes and to the usual subjects of mirrors get no header. So a stream cannot trust another server's.</summary>
    private static bool IsNeverMarked(ReadOnlySpan<byte> subject) =>
        subject.StartsWith("_INBOX"u8) || subject.StartsWith("$JS."u8) || subject.StartsWith("_R_."u8) || subject.StartsWith("_GR_."u8);

    private static bool IsMarked(ReadOnlySpan<byte> headers) => !headers.IsEmpty && !HeaderBlock.Find(headers, "Bayou-Denied-Subject"u8).IsEmpty;
}
