namespace Bayou.Gateway.Stan;

/// <summary>
/// The form in which clients get ack inboxes where other servers and applications have inboxes, too: behind a prefix, so that one subscription finds the acks
/// that are for <paramref name="owner"/>, and nothing else.
/// </summary>
internal sealed class AckPrefix(string owner)
{
    private const string InboxPrefix = "_INBOX.";

    private readonly string _prefix = $"{InboxPrefix}{owner}.";

    /// <summary>The subject on which such acks arrive.</summary>
    internal string Subject => _prefix + "*";

    /// <summary>Bytes of a subject before the token that says what is acknowledged.</summary>
    internal int Length => _prefix.Length;

    /// <summary>An ack inbox as clients get it.</summary>
    internal string ToClient(string ackInbox) => _prefix + ackInbox[InboxPrefix.Length..];

    /// <summary>An inbox that a client named: an ack inbox as the channel knows it, anything else as it is.</summary>
    internal string FromClient(string inbox) =>
        inbox.StartsWith(_prefix, StringComparison.Ordinal) ? string.Concat(InboxPrefix, inbox.AsSpan(_prefix.Length)) : inbox;
}
