using System.Text;
using Bayou.Records;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Matches subjects against one or more NATS patterns: <c>*</c> stands for a token, <c>&gt;</c> at the end for one or more. Built once and used often. A
/// pattern's literal prefix selects a range of the sorted subjects. Subjects have to be matched one by one only within that range, and only if the rest of
/// the pattern is more than a final <c>&gt;</c>.
/// </summary>
public sealed class SubjectFilter
{
    private const byte Separator = (byte)'.';
    private readonly byte[][] _patterns;

    public SubjectFilter(params IReadOnlyList<byte[]> patterns)
    {
        _patterns = [.. patterns];
        var ranges = new List<Range>();
        foreach (var range in _patterns.Select(RangeOf).Order(Comparer<Range>.Create(static (left, right) => left.From.AsSpan().SequenceCompareTo(right.From))))
        {
            // Two ranges are either disjoint or nested.
            if (ranges.Count == 0 || !ranges[^1].Contains(range.From))
            {
                ranges.Add(range);
            }
            else if (ranges[^1].From.Length == range.From.Length)
            {
                ranges[^1] = ranges[^1] with { IsWhole = ranges[^1].IsWhole || range.IsWhole };
            }
        }

        Ranges = [.. ranges];
    }

    /// <summary>Every subject.</summary>
    public static SubjectFilter All { get; } = new(">"u8.ToArray());

    /// <summary>Creates a filter from patterns; null, which means every subject, if there are no patterns.</summary>
    public static SubjectFilter? Of(IReadOnlyCollection<string> patterns) =>
        patterns.Count == 0 ? null : new SubjectFilter([.. patterns.Select(Encoding.UTF8.GetBytes)]);

    internal IReadOnlyList<byte[]> Patterns => _patterns;

    /// <summary>The ranges that contain the matching subjects, sorted and disjoint.</summary>
    internal Range[] Ranges { get; }

    /// <summary>Whether a subject matches. The subject must have no empty token.</summary>
    public bool Matches(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (Wildcards.MatchesStored(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    private static Range RangeOf(byte[] pattern)
    {
        for (var at = 0; ;)
        {
            var dot = pattern.AsSpan(at).IndexOf(Separator);
            var token = dot < 0 ? pattern.AsSpan(at) : pattern.AsSpan(at, dot);
            var isRest = dot < 0 && token is [(byte)'>'];
            if (isRest || token is [(byte)'*'])
            {
                // The range ends at the same prefix with its last separator replaced by the next higher byte.
                return new Range(pattern[..at], at == 0 ? [] : [.. pattern.AsSpan(0, at - 1), Separator + 1], isRest);
            }

            if (dot < 0)
            {
                return new Range(pattern, [.. pattern, 0], IsWhole: true);
            }

            at += dot + 1;
        }
    }

    /// <summary>Subjects from <c>From</c> up to but excluding <c>To</c>, or to the end if that is empty. <c>IsWhole</c> means that all of them match.</summary>
    internal readonly record struct Range(byte[] From, byte[] To, bool IsWhole)
    {
        public bool Contains(ReadOnlySpan<byte> subject) =>
            subject.SequenceCompareTo(From) >= 0 && (To.Length == 0 || subject.SequenceCompareTo(To) < 0);
    }
}
