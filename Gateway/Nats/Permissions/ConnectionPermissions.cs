using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Permissions;

/// <summary>
/// Permissions of one connection, with the requests that it has received. An unrestricted connection has no such object, and pays only a null check per
/// message.
/// </summary>
public sealed class ConnectionPermissions : IPublishRights
{
    private readonly UserRules _rules;
    private readonly byte[] _domainPrefix;
    private readonly PublishVerdicts? _publish;
    private readonly ExpectedReplies? _replies;
    private volatile SubjectPatterns? _hidden;

    /// <param name="rules">The user's rules.</param>
    /// <param name="time">Times the replies.</param>
    /// <param name="before">The permissions that the same login had so far. Its open requests stay, unless the right to reply has changed.</param>
    /// <param name="domain">The JetStream domain under which the connection reaches this server's API too; null if subjects count as they are written.</param>
    internal ConnectionPermissions(UserRules rules, TimeProvider time, ConnectionPermissions? before = null, string? domain = null)
    {
        _rules = rules;
        _domainPrefix = domain is null ? [] : Encoding.UTF8.GetBytes(DomainSubjects.PrefixOf(domain));
        _publish = rules.Publish.AllowAll ? null : new PublishVerdicts(rules.Publish, _domainPrefix);
        _replies = rules.Responses is not { } responses ? null
            : responses == before?._rules.Responses ? before._replies
            : new ExpectedReplies(responses, time);
    }

    /// <summary>The permissions as they were given.</summary>
    public UserPermissions Granted => _rules.Permissions;

    /// <inheritdoc/>
    public bool AreImposed => _rules.AreImposed;

    /// <summary>Whether the client may answer the requests that it receives, on whatever subject they name.</summary>
    public bool MayAnswer => _replies is not null;

    /// <summary>Whether the client may publish to a subject. Called only by the connection's read loop.</summary>
    public bool AllowPublish(ReadOnlySpan<byte> subject) =>
        _publish is null || _publish.Allow(subject) || (_replies is not null && _replies.TryTake(subject));

    /// <summary>As <see cref="AllowPublish"/>, but does not use up the right to answer a request.</summary>
    public bool WouldAllowPublish(ReadOnlySpan<byte> subject) => _publish is null || _publish.Allow(subject) || _replies?.Has(subject) == true;

    /// <inheritdoc/>
    public bool Grants(ReadOnlySpan<byte> subject) => _rules.Publish.Allow(subject, _domainPrefix);

    /// <summary>Whether the client's message to a subject may name a longer subject, see <see cref="PublishRules.AllowNaming"/>. Any thread.</summary>
    public bool AllowNaming(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) => _rules.Publish.AllowNaming(subject, below);

    /// <inheritdoc cref="PublishRules.AllowRequest"/>
    internal bool AllowRequest(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) => _rules.Publish.AllowRequest(subject, below);

    /// <summary>
    /// Whether the client may subscribe. From its first wildcard subscription on, messages on denied subjects are filtered out. nats-server filters only if the
    /// wildcards cover a whole denied pattern; if they overlap it in part, it lets denied messages through.
    /// </summary>
    public bool AllowSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        if (!_rules.Subscribe.Allow(subject, queueGroup))
        {
            return false;
        }

        if (_hidden is null && !_rules.Subscribe.Denied.IsEmpty
            && (!SubjectRules.IsLiteral(subject) || !SubjectRules.OriginalOf(subject).IsEmpty || subject.StartsWith(SubjectRules.MqttAtHubPrefix)))
        {
            _hidden = _rules.Subscribe.Denied;
        }

        return true;
    }

    /// <summary>Whether a message may be delivered to the client. If so, records the reply subject that the client may answer. Any thread.</summary>
    /// <param name="message">The message.</param>
    /// <param name="queueGroup">The group in which the client would get it; null for none.</param>
    /// <param name="pattern">
    /// The subject of the subscription. If it covers the subject under which a consumer delivers a message, that must not be denied either. An inbox does not
    /// cover it, so a user may read from a stream what it may not subscribe to.
    /// </param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public bool AllowDelivery(in PublishedMessage message, byte[]? queueGroup = null, byte[]? pattern = null)
    {
        if (IsDenied(message.Subject, queueGroup)
            || (!message.StoredSubject.IsEmpty && pattern is not null && Wildcards.Matches(pattern, message.StoredSubject)
                && IsDenied(message.StoredSubject, queueGroup)))
        {
            return false;
        }

        if (_replies is not null && !message.ReplyTo.IsEmpty)
        {
            _replies.Expect(message.ReplyTo);
        }

        return true;
    }

    private bool IsDenied(ReadOnlySpan<byte> subject, byte[]? queueGroup) =>
        (queueGroup is not null && _rules.Subscribe.DenyToGroup(subject, queueGroup))
        || (SubjectRules.IsMqttAnswer(subject) && !Granted.Subscribe.AreUnrestricted)
        || (_hidden is { } hidden && (hidden.Match(subject) || subject.StartsWith(SubjectRules.MqttAtHubPrefix)
            || (SubjectRules.OriginalOf(subject) is { IsEmpty: false } original && hidden.Match(original))));
}
