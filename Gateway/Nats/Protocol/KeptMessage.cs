namespace Bayou.Gateway.Protocol;

/// <summary>A copy of a <see cref="PublishedMessage"/> that outlives its publisher's buffer.</summary>
public sealed class KeptMessage
{
    /// <summary>Bytes of memory that a copy takes beside the message.</summary>
    private const int OverheadBytes = 192;

    private readonly byte[] _subject;
    private readonly byte[] _storedSubject;
    private readonly byte[] _replyTo;
    private readonly byte[] _headers;
    private readonly byte[] _payload;
    private readonly IPublisher? _publisher;
    private readonly (bool IsImported, bool IsCaptured, bool IsAnonymous) _way;

    public KeptMessage(in PublishedMessage message)
    {
        (_subject, _storedSubject, _replyTo) = (message.Subject.ToArray(), message.StoredSubject.ToArray(), message.ReplyTo.ToArray());
        (_headers, _payload, _publisher) = (message.Headers.ToArray(), message.Payload.ToArray(), message.Publisher);
        _way = (message.IsImported, message.IsCaptured, message.IsAnonymous);
    }

    /// <summary>The message as it came. Its receiver is no longer on the publisher's read loop.</summary>
    public PublishedMessage Message => new()
    {
        Publisher = _publisher,
        IsImported = _way.IsImported,
        IsCaptured = _way.IsCaptured,
        IsAnonymous = _way.IsAnonymous,
        Subject = _subject,
        StoredSubject = _storedSubject,
        ReplyTo = _replyTo,
        Headers = _headers,
        Payload = _payload,
    };

    /// <summary>The memory that a copy of a message takes.</summary>
    public static int CostOf(in PublishedMessage message) =>
        OverheadBytes + message.Subject.Length + message.StoredSubject.Length + message.ReplyTo.Length + message.Headers.Length + message.Payload.Length;
}
