namespace Bayou.Gateway.Authorization;

/// <summary>Permissions of the clients of a user. By default that is everything.</summary>
public sealed record UserPermissions
{
    /// <summary>Where they may publish.</summary>
    public SubjectPermissions Publish { get; init; } = new();

    /// <summary>
    /// Subjects that they may subscribe to. A subject may be followed by a blank and the name or pattern of a queue group: it then speaks of members of such
    /// groups alone.
    /// </summary>
    public SubjectPermissions Subscribe { get; init; } = new();

    /// <summary>
    /// Whether they may also answer requests that they received; null for no. Where they may, an empty list of what may be published to means nothing else.
    /// </summary>
    public ResponsePermission? Responses { get; init; }

    /// <summary>Whether they may do everything.</summary>
    public bool AreUnrestricted => Publish.AreUnrestricted && Subscribe.AreUnrestricted && Responses is null;
}

/// <summary>Subjects that are allowed, and those of them that are not. Patterns may have wildcards.</summary>
public sealed record SubjectPermissions
{
    /// <summary>Subjects that are allowed; empty for all.</summary>
    public IReadOnlyList<string> Allow { get; init; } = [];

    /// <summary>Subjects that are denied, whatever <see cref="Allow"/> says.</summary>
    public IReadOnlyList<string> Deny { get; init; } = [];

    /// <summary>Whether everything is allowed.</summary>
    public bool AreUnrestricted => Allow.Count == 0 && Deny.Count == 0;
}

/// <summary>How a client may answer a request that it received, at a subject where it may not publish otherwise.</summary>
public sealed record ResponsePermission
{
    /// <summary>Answers to one request; negative for no limit. Default 1.</summary>
    public int MaxMessages { get; init; } = 1;

    /// <summary>How long after the request; negative for no limit. Default 2 minutes.</summary>
    public TimeSpan Expires { get; init; } = TimeSpan.FromMinutes(2);
}
