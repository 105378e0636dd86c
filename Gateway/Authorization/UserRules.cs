namespace Bayou.Gateway.Authorization;

/// <summary>The permissions of a user, made ready for questions. All its connections share them.</summary>
internal sealed class UserRules(UserPermissions permissions)
{
    /// <summary>The permissions as they were given.</summary>
    public UserPermissions Permissions { get; } = permissions;

    public PublishRules Publish { get; } = new(permissions);

    public SubscribeRules Subscribe { get; } = new(permissions.Subscribe);

    public ResponsePermission? Responses { get; } = permissions.Responses;
}

/// <summary>Where a user may publish.</summary>
internal sealed class PublishRules(UserPermissions permissions)
{
    private readonly bool _isAllAllowed = permissions.Publish.Allow.Count == 0 && permissions.Responses is null;
    private readonly SubjectPatterns _allowed = new(permissions.Publish.Allow);
    private readonly SubjectPatterns _denied = new(permissions.Publish.Deny);

    /// <summary>Whether there is nothing to ask for.</summary>
    public bool AllowAll => _isAllAllowed && _denied.IsEmpty;

    public bool Allow(ReadOnlySpan<byte> subject) => (_isAllAllowed || _allowed.Match(subject)) && !_denied.Match(subject);

    /// <summary>
    /// Whether a message to <paramref name="subject"/> may name what <paramref name="below"/> is as a subject: that one with more tokens behind it, which may
    /// be wildcards, for all that they take in. Where nothing that is allowed speaks of such subjects, all may be named.
    /// </summary>
    public bool AllowNaming(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> below) =>
        !_denied.Overlap(below) && (_isAllAllowed || _allowed.Cover(below) || !_allowed.ReachBelow(subject));
}
