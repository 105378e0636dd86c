using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Permissions;

/// <summary>The permissions of a user, prepared for fast checks. All connections of the user share them.</summary>
internal sealed class UserRules(UserPermissions permissions)
{
    /// <summary>The permissions as they were given.</summary>
    public UserPermissions Permissions { get; } = permissions;

    public PublishRules Publish { get; } = new(permissions);

    public SubscribeRules Subscribe { get; } = new(ImpliedSubjects.AddTo(permissions.Subscribe));

    public ResponsePermission? Responses { get; } = permissions.Responses;

    /// <summary>Whether the user has no permissions of its own, and is only kept from the subjects of an auth callout.</summary>
    public bool AreImposed { get; private init; }

    /// <summary>The rules for a user's own permissions with what the server has added to them; null for no restrictions.</summary>
    public static UserRules? Of(UserPermissions own, UserPermissions enforced) =>
        enforced.AreUnrestricted ? null : new UserRules(enforced) { AreImposed = own.AreUnrestricted };
}

/// <summary>Where a user may publish.</summary>
internal sealed class PublishRules(UserPermissions permissions)
{
    private const int MaxStackBytes = 512;

    private readonly bool _isAllAllowed = permissions.Publish.Allow.Count == 0 && permissions.Responses is null;
    private readonly SubjectPatterns _allowed = new(ImpliedSubjects.AddToAllowed(permissions.Publish.Allow));
    private readonly SubjectPatterns _denied = new(ImpliedSubjects.AddToDenied(permissions.Publish.Deny));

    /// <summary>Whether every subject is allowed, so that no check is needed.</summary>
    public bool AllowAll => _isAllAllowed && _denied.IsEmpty;

    public bool Allow(ReadOnlySpan<byte> subject) => (_isAllAllowed || _allowed.Match(subject)) && !_denied.Match(subject);

    /// <summary>
    /// The same for a client of a server with a JetStream domain, whose API and buckets have a second name. Neither name may be denied. The plain one must be
    /// allowed, as in nats-server; for the API the other will do, as it did in earlier releases.
    /// </summary>
    /// <param name="subject">The subject as the client has written it.</param>
    /// <param name="domainPrefix"><c>$JS.domain.API.</c>; empty where subjects have one name.</param>
    public bool Allow(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> domainPrefix)
    {
        if (domainPrefix.IsEmpty || !subject.StartsWith(domainPrefix))
        {
            return Allow(subject);
        }

        var rest = subject[domainPrefix.Length..];
        if (DomainSubjects.IsOfBucket(rest))
        {
            return Allow(rest) && !_denied.Match(subject);
        }

        var head = "$JS.API."u8;
        var length = head.Length + rest.Length;
        var plain = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
        head.CopyTo(plain);
        rest.CopyTo(plain[head.Length..]);
        return (_isAllAllowed || _allowed.Match(subject) || _allowed.Match(plain)) && !_denied.Match(subject) && !_denied.Match(plain);
    }

    /// <summary>
    /// Whether a message to <paramref name="subject"/> may name <paramref name="below"/>: the same subject with more tokens, whose wildcards stand for all that
    /// they match. The longer subject must not overlap a denied one, and must be covered by the allow list, unless no allowed pattern reaches that deep.
    /// </summary>
    public bool AllowNaming(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) =>
        !_denied.Overlap(below) && (_isAllAllowed || _allowed.Cover(below) || !_allowed.ReachBelow(subject));

    /// <summary>As <see cref="AllowNaming"/>, for a message that has not been sent, so that its own subject is unchecked too.</summary>
    public bool AllowRequest(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) => Allow(subject) && AllowNaming(subject, below);
}
