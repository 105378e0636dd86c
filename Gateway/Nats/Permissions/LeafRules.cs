using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Permissions;

/// <summary>The subjects that may pass a leaf connection, as this server sees it. Answers to imported services are always taken.</summary>
/// <param name="sent">Messages that may go to the other server.</param>
/// <param name="received">Messages that may come from it, and so the interest that it may hear of.</param>
/// <param name="fence">Subjects that each side keeps for itself.</param>
/// <param name="hasDialed">
/// Whether this server has dialed, and so may send such answers beyond its allow list. The other way round they could be those of any account.
/// </param>
/// <param name="isHubStrict">Whether the other server ends the connection for interest in a subject that no entry without a queue group allows.</param>
internal sealed class LeafRules(SubjectPermissions sent, UserPermissions received, PeerFence fence, bool hasDialed, bool isHubStrict = false)
{
    private readonly SubscribeRules? _sent = sent.AreUnrestricted ? null : new SubscribeRules(sent);
    private readonly bool _hasAllowList = sent.Allow.Count > 0;

    /// <summary>Null for all. The sender enforces the queue groups that entries name, so only their subjects count here.</summary>
    private readonly SubjectPatterns? _allowed = received is { Publish.Allow.Count: 0, Responses: null }
        ? null
        : new SubjectPatterns(received.Publish.Allow.Select(static entry => entry.Split(' ')[0]));

    private readonly SubjectPatterns _denied = new(received.Publish.Deny);

    /// <summary>The subjects without wildcards that a strict hub may hear of; null for all. It would send no message on the others.</summary>
    private readonly SubjectPatterns? _tolerated = isHubStrict && received.Publish.Allow.Count > 0
        ? new SubjectPatterns(received.Publish.Allow.Where(static entry => !entry.Contains(' ', StringComparison.Ordinal)))
        : null;

    /// <summary>Whether no permission, deny list or outbox narrows the connection.</summary>
    public bool PassAll => _sent is null && _allowed is null && _denied.IsEmpty && fence.Forwarded.IsEmpty;

    /// <summary>Whether a message may go to the other server, for its plain subscriptions or for a queue group.</summary>
    public bool MaySend(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) => !fence.KeptIn.Match(subject) && Permit(subject, queueGroup);

    /// <summary>The same by the permissions alone, whatever the fence keeps in.</summary>
    public bool Permit(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) =>
        _sent is null || (hasDialed && IsServiceReply(subject) && !_sent.Denied.Match(subject))
        || (_sent.Allow(subject, queueGroup) && (SubjectRules.OriginalOf(subject) is not { IsEmpty: false } original || _sent.Allow(original, []))
            && (SubjectRules.ResponseOf(subject) is not { IsEmpty: false } response || !_sent.Denied.Match(response)));

    /// <summary>
    /// Whether a pattern of the other server is too wide for a subject. An allow list that names all inboxes does not mean the response topics of devices,
    /// so only the server of the device is to get an answer.
    /// </summary>
    public bool IsTooWide(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) =>
        _sent is not null && SubjectRules.IsMqttAnswer(subject) && !SubjectRules.IsMqttAnswer(pattern);

    /// <summary>Whether the other server's interest in a pattern can bring it any message.</summary>
    public bool TakesInterest(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> queueGroup) =>
        SubjectRules.IsLiteral(pattern) ? MaySend(pattern, queueGroup) : !fence.KeptIn.Cover(pattern) && _sent?.Denied.Cover(pattern) is not true;

    /// <summary>Whether <see cref="MaySend"/> may differ among the subjects of a pattern.</summary>
    public bool Distinguishes(ReadOnlySpan<byte> pattern) =>
        _hasAllowList || sent.Deny.Count > 0 || fence.KeptIn.Overlap(pattern) || fence.Forwarded.Overlap(pattern)
        || (!fence.Forwarded.IsEmpty && (pattern.StartsWith("$MQTT."u8) || SubjectRules.BeginsWithWildcard(pattern)));

    /// <summary>Whether the messages on a subject go to the other server only by way of an outbox. So do their copies for MQTT sessions.</summary>
    public bool IsForwarded(ReadOnlySpan<byte> subject) =>
        fence.Forwarded.Match(subject) || (SubjectRules.OriginalOf(subject) is { IsEmpty: false } original && fence.Forwarded.Match(original));

    /// <summary>
    /// Whether a message of the other server is for that side alone. Sending it is no violation: it may match a pattern of this side, and a nats-server
    /// sends its copies of MQTT messages whatever their own subjects are.
    /// </summary>
    public bool IsKeptOut(ReadOnlySpan<byte> subject) => fence.MayKeepOut(subject[0])
        && (fence.KeptOut.Match(subject) || (SubjectRules.OriginalOf(subject) is { IsEmpty: false } original && !MayReceive(original)));

    public bool MayReceive(ReadOnlySpan<byte> subject) =>
        (_allowed is null && _denied.IsEmpty) || IsServiceReply(subject) || (_allowed?.Match(subject) is not false && !_denied.Match(subject));

    /// <summary>Whether the other server may send any message that a pattern matches, and so is to hear of interest in it.</summary>
    public bool MayAnnounce(ReadOnlySpan<byte> pattern) =>
        !fence.KeptOut.Cover(pattern) && (IsServiceReply(pattern) || (_allowed?.Overlap(pattern) is not false && !_denied.Cover(pattern)))
        && (_tolerated is null || !SubjectRules.IsLiteral(pattern) || _tolerated.Match(pattern));

    private static bool IsServiceReply(ReadOnlySpan<byte> subject) => subject.StartsWith("_R_."u8);
}
