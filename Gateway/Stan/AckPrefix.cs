using System.Text;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Prefixes the ack inboxes given to clients where other servers and applications have inboxes too, so that one subscription matches the acks for
/// <paramref name="owner"/> and nothing else.
/// </summary>
internal sealed class AckPrefix(string owner)
{
    private const string InboxPrefix = "_INBOX.";

    private readonly string _prefix = $"{InboxPrefix}{owner}.";

    /// <summary>The subject on which such acks arrive.</summary>
    internal string Subject => _prefix + "*";

    /// <summary>Bytes of a subject before the token that says what is acknowledged.</summary>
    internal int Length => Encoding.UTF8.GetByteCount(_prefix);

    /// <summary>Adds the prefix to an ack inbox for a client.</summary>
    internal string ToClient(string ackInbox) => _prefix + ackInbox[InboxPrefix.Length..];

    /// <summary>Removes the prefix from an inbox that a client named; an inbox without the prefix is returned unchanged.</summary>
    internal string FromClient(string inbox) =>
        inbox.StartsWith(_prefix, StringComparison.Ordinal) ? string.Concat(InboxPrefix, inbox.AsSpan(_prefix.Length)) : inbox;
}
