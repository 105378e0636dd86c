using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Settings;

/// <summary>Permissions of a user's clients. By default everything is allowed.</summary>
public sealed record UserPermissions
{
    /// <summary>Subjects that the clients may publish to.</summary>
    public SubjectPermissions Publish { get; init; } = new();

    /// <summary>
    /// Subjects that the clients may subscribe to. A subject may be followed by a space and the name or pattern of a queue group; the entry then applies only
    /// to members of such groups.
    /// </summary>
    public SubjectPermissions Subscribe { get; init; } = new();

    /// <summary>
    /// Permission to reply to received requests; null for none. If it is set, an empty allow list for publishing allows nothing but those replies.
    /// </summary>
    public ResponsePermission? Responses { get; init; }

    /// <summary>Whether the clients may do everything.</summary>
    public bool AreUnrestricted => Publish.AreUnrestricted && Subscribe.AreUnrestricted && Responses is null;

    internal bool AreSameAs(UserPermissions other) => Publish.AreSameAs(other.Publish) && Subscribe.AreSameAs(other.Subscribe) && Responses == other.Responses;

    /// <summary>Where the clients may publish unasked; null for everywhere.</summary>
    public PublishGrant? ToPublishGrant() => Publish.AreUnrestricted && Responses is null
        ? null
        : new PublishGrant(Publish.Allow.Count == 0 && Responses is null ? [">"] : Publish.Allow, Publish.Deny);
}

/// <summary>Allowed subjects, and the denied exceptions among them. Patterns may have wildcards.</summary>
public sealed record SubjectPermissions
{
    /// <summary>Subjects that are allowed; empty for all.</summary>
    public IReadOnlyList<string> Allow { get; init; } = [];

    /// <summary>Subjects that are denied, whatever <see cref="Allow"/> says.</summary>
    public IReadOnlyList<string> Deny { get; init; } = [];

    /// <summary>Whether everything is allowed.</summary>
    public bool AreUnrestricted => Allow.Count == 0 && Deny.Count == 0;

    /// <summary>
    /// The subject of an entry, and then the queue group if it names one. Any white space parts them, as in nats-server. A subject may consist of unusual
    /// white space alone, such as a no-break space.
    /// </summary>
    public static string[] WordsOf(string entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        return entry.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is [_, ..] words ? words : [entry];
    }

    internal bool AreSameAs(SubjectPermissions other) =>
        Allow.ToHashSet(StringComparer.Ordinal).SetEquals(other.Allow) && Deny.ToHashSet(StringComparer.Ordinal).SetEquals(other.Deny);
}

/// <summary>Lets a client reply to a request that it received, even on a subject that it may not otherwise publish to.</summary>
public sealed record ResponsePermission
{
    /// <summary>Answers to one request; negative for no limit. Default 1.</summary>
    public int MaxMessages { get; init; } = 1;

    /// <summary>How long after the request a reply is allowed; negative for no limit. Default 2 minutes.</summary>
    public TimeSpan Expires { get; init; } = TimeSpan.FromMinutes(2);
}
