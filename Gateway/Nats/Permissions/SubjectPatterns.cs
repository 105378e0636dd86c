using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Permissions;

/// <summary>
/// A short list of subjects and patterns, searched one by one: permission lists are short, and a connection caches the results that it needs repeatedly.
/// </summary>
internal sealed class SubjectPatterns(IEnumerable<string> patterns)
{
    private readonly byte[][] _patterns = [.. patterns.Select(Encoding.UTF8.GetBytes)];

    public bool IsEmpty => _patterns.Length == 0;

    /// <summary>Whether any pattern matches the subject. A wildcard in the subject counts as an ordinary token.</summary>
    public bool Match(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (Wildcards.Matches(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a single pattern matches everything that the subject, which may have wildcards, matches.</summary>
    public bool Cover(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (Covers(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether any pattern overlaps the subject, which may have wildcards.</summary>
    public bool Overlap(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (Wildcards.Overlap(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether any pattern has more tokens than the subject, and its leading tokens match the subject.</summary>
    public bool ReachBelow(ReadOnlySpan<byte> subject)
    {
        var depth = subject.Count(SubjectRules.Separator);
        foreach (var pattern in _patterns)
        {
            if (TryCut(pattern, depth, out var head) && Wildcards.Matches(head, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// For a valid subject this is what <c>Wildcards.Covers</c> says. Permissions also meet queue groups and subjects that are not checked yet, in which an
    /// empty token matches nothing and a full wildcard before the end is an ordinary token.
    /// </summary>
    public static bool Covers(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) =>
        Wildcards.Matches(pattern, subject) && (!HasOpenEnd(subject) || HasOpenEnd(pattern));

    /// <summary>The tokens of a pattern before its separator number <paramref name="index"/>, from 0; false if it has none.</summary>
    private static bool TryCut(ReadOnlySpan<byte> pattern, int index, out ReadOnlySpan<byte> head)
    {
        head = default;
        var length = pattern.IndexOf(SubjectRules.Separator);
        for (; index > 0 && length >= 0; index--)
        {
            var next = pattern[(length + 1)..].IndexOf(SubjectRules.Separator);
            length = next < 0 ? next : length + 1 + next;
        }

        if (length < 0)
        {
            return false;
        }

        head = pattern[..length];
        return true;
    }

    private static bool HasOpenEnd(ReadOnlySpan<byte> subject) =>
        SubjectRules.IsFullWildcard(subject[(subject.LastIndexOf(SubjectRules.Separator) + 1)..]);
}
