using System.Text;
using Bayou.Records;
using Bayou.Storage.Subjects;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Records;

/// <summary>A pattern is the set of the subjects that it matches. Patterns are short here, so that all subjects which tell them apart can be listed.</summary>
public sealed class WildcardsTests
{
    private static readonly string[] Literals = ["a", "é*"];

    /// <summary>These have a token that no pattern names, and one token more than any pattern has.</summary>
    private static readonly string[] Subjects = [.. Enumerable.Range(1, 5).SelectMany(SubjectsOf)];

    private static readonly Gen<string> Patterns = Gen.Select(Token("*").Array[0, 3], Token("*", ">"))
        .Select(static (head, last) => string.Join('.', [.. head, last]));

    [Fact]
    public void APattern_MatchesWhatItsTokensStandFor() => Patterns.ForAll(static pattern => Assert.All(Subjects, subject =>
    {
        var expected = StandsFor(pattern.Split('.'), subject.Split('.'));
        Assert.Equal(expected, Wildcards.Matches(Bytes(pattern), Bytes(subject)));
        Assert.Equal(expected, Wildcards.MatchesStored(Bytes(pattern), Bytes(subject)));
        Assert.Equal(expected, Wildcards.Covers(pattern, subject));
    }));

    [Fact]
    public void TwoPatterns_RelateAsTheirSubjectsDo() => Gen.Select(Patterns, Patterns).SampleMany(static (one, other) =>
    {
        var (left, right) = (SetOf(one), SetOf(other));
        Assert.Equal(left.IsSupersetOf(right), Wildcards.Covers(one, other));
        Assert.Equal(left.IsSupersetOf(right), Wildcards.Covers(Bytes(one), Bytes(other)));
        Assert.Equal(left.Overlaps(right), Wildcards.Overlap(one, other));
        Assert.Equal(left.Overlaps(right), Wildcards.Overlap(Bytes(one), Bytes(other)));
        Assert.True((Wildcards.Intersect(one, other) is { } common ? SetOf(common) : []).SetEquals(left.Intersect(right)));
    });

    [Fact]
    public void TheTreeOfFilters_FindsWhatTheRulesSay() => Gen.Select(Patterns.Array[1, 12], Patterns).ForAll(static (patterns, asked) =>
    {
        var (tree, kept) = (new PatternTree<string>(), patterns.Distinct().Order(StringComparer.Ordinal).ToList());
        kept.ForEach(pattern => tree.Add(SubjectFilter.Of([pattern])!, pattern));
        Assert.Equal(kept.Where(pattern => Wildcards.Overlap(pattern, asked)), tree.FindOverlapping(SubjectFilter.Of([asked])!).Order(StringComparer.Ordinal));
        foreach (var subject in Subjects.Select(Bytes))
        {
            var found = new List<string>();
            tree.Find(subject, found);
            Assert.Equal(kept.Where(pattern => Wildcards.Matches(Bytes(pattern), subject)), found.Order(StringComparer.Ordinal));
        }
    });

    [Theory]
    [InlineData(">", "")]
    [InlineData("a.>", "a.b..c")]
    [InlineData("a.>", "a.b.")]
    [InlineData("*.*", ".a")]
    public void AnEmptyToken_MatchesOnlyInAStoredSubject(string pattern, string subject)
    {
        Assert.False(Wildcards.Matches(Bytes(pattern), Bytes(subject)));
        Assert.True(Wildcards.MatchesStored(Bytes(pattern), Bytes(subject)));
    }

    [Fact]
    public void TheRules_AllocateNothing()
    {
        Assert.True(AskAll());
        var before = GC.GetAllocatedBytesForCurrentThread();
        AskAll();
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());

        static bool AskAll() => Wildcards.Matches("a.*.>"u8, "a.b.c.d"u8) && Wildcards.MatchesStored("a.*.>"u8, "a.b.c.d"u8)
            && Wildcards.Covers("a.*.>", "a.b.>") && Wildcards.Overlap("a.*.c", "*.b.>") && Wildcards.Overlap("a.*.c"u8, "*.b.>"u8);
    }

    private static Gen<string> Token(params string[] wildcards) =>
        Gen.Int[0, Literals.Length + wildcards.Length - 1].Select(index => Literals.Concat(wildcards).ElementAt(index));

    private static bool StandsFor(string[] pattern, string[] subject) => (pattern, subject) switch
    {
        ([], []) or ([">"], [_, ..]) => true,
        ([var expected, ..], [var actual, ..]) => (expected == "*" || expected == actual) && StandsFor(pattern[1..], subject[1..]),
        _ => false,
    };

    private static HashSet<string> SetOf(string pattern) => [.. Subjects.Where(subject => Wildcards.Covers(pattern, subject))];

    private static IEnumerable<string> SubjectsOf(int tokens) =>
        tokens == 1 ? [.. Literals, "other"] : SubjectsOf(tokens - 1).SelectMany(static _ => SubjectsOf(1), static (head, last) => $"{head}.{last}");

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
