using System.Text;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Permissions;

/// <summary>Subjects that a user may subscribe to.</summary>
/// <remarks>
/// A member of a queue group is judged by the entries that name a group if any of them matches its subject, otherwise by the plain entries:
/// <code>
/// allow: "a"             a, alone or in any group
/// allow: "a g"           a, in group g only
/// allow: ["a", "a g"]    a, alone or in group g
/// </code>
/// A plain entry of the deny list holds for all groups. A wildcard subscription may include denied subjects; their messages are not delivered to it.
/// </remarks>
internal sealed class SubscribeRules
{
    private readonly bool _isAllAllowed;
    private readonly SubjectPatterns _allowed;
    private readonly QueuePermissions _allowedGroups;
    private readonly QueuePermissions _deniedGroups;

    public SubscribeRules(SubjectPermissions permissions)
    {
        var allow = Split(permissions.Allow);
        var deny = Split(permissions.Deny);
        _isAllAllowed = permissions.Allow.Count == 0;
        _allowed = new SubjectPatterns(Plain(allow));
        _allowedGroups = new QueuePermissions(WithGroup(allow));
        Denied = new SubjectPatterns(Plain(deny));
        _deniedGroups = new QueuePermissions(WithGroup(deny));
    }

    /// <summary>Subjects whose messages do not reach the client, however it subscribed.</summary>
    public SubjectPatterns Denied { get; }

    /// <param name="subject">The subject, perhaps with wildcards.</param>
    /// <param name="queueGroup">Name of the queue group; empty for none.</param>
    public bool Allow(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup)
    {
        var isGroupAllowed = queueGroup.IsEmpty ? null : _allowedGroups.Find(subject, queueGroup, whole: true);
        var isAllowed = _isAllAllowed || (isGroupAllowed ?? _allowed.Cover(subject));
        return isAllowed && !Denied.Match(subject) && !DenyToGroup(subject, queueGroup);
    }

    /// <summary>Whether an entry of the deny list names both the subject and the queue group.</summary>
    public bool DenyToGroup(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) =>
        !queueGroup.IsEmpty && _deniedGroups.Find(subject, queueGroup, whole: false) is true;

    /// <summary>Splits the entries into words, and groups them by whether they name a queue group.</summary>
    private static ILookup<bool, string[]> Split(IReadOnlyList<string> entries) =>
        entries.Select(SubjectPermissions.WordsOf).ToLookup(static words => words.Length > 1);

    private static IEnumerable<string> Plain(ILookup<bool, string[]> entries) => entries[false].Select(static words => words[0]);

    private static IEnumerable<(string Subject, string QueueGroup)> WithGroup(ILookup<bool, string[]> entries) =>
        entries[true].Select(static words => (words[0], words[1]));
}

/// <summary>Permission entries for members of queue groups: a subject, and the name or pattern of a group.</summary>
internal sealed class QueuePermissions(IEnumerable<(string Subject, string QueueGroup)> entries)
{
    private readonly (byte[] Subject, byte[] QueueGroup)[] _entries =
        [.. entries.Select(static entry => (Encoding.UTF8.GetBytes(entry.Subject), Encoding.UTF8.GetBytes(entry.QueueGroup)))];

    /// <summary>Whether an entry for this subject names the group; null if no entry matches the subject.</summary>
    /// <param name="subject">The subject, perhaps with wildcards.</param>
    /// <param name="queueGroup">Name of the group.</param>
    /// <param name="whole">Whether an entry must cover everything that the subject's wildcards match.</param>
    public bool? Find(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, bool whole)
    {
        bool? isNamed = null;
        foreach ((var pattern, var group) in _entries)
        {
            if (!(whole ? SubjectPatterns.Covers(pattern, subject) : Wildcards.Matches(pattern, subject)))
            {
                continue;
            }

            if (queueGroup.SequenceEqual(group) || SubjectPatterns.Covers(group, queueGroup))
            {
                return true;
            }

            isNamed = false;
        }

        return isNamed;
    }
}
