using System.Text;
using Bayou.Records;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class FilterPatternsTests
{
    private static readonly string[] Patterns = ["a", "a.b", "a.*", "a.>", "*", "*.b", "*.*", ">", "b.c.d", "b.*.d", "é.ü"];

    /// <summary>The expected result comes from each filter by itself.</summary>
    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    [InlineData("a.b")]
    [InlineData("b.c.d")]
    [InlineData("b.c.d.e")]
    [InlineData("é.ü")]
    [InlineData(".")]
    public void Subject_FindsThoseThatMatchIt(string subject)
    {
        var tree = new PatternTree<string>();
        foreach (var pattern in Patterns)
        {
            tree.Add(SubjectFilter.Of([pattern])!, pattern);
        }

        var expected = Patterns.Where(pattern => SubjectFilter.Of([pattern])!.Matches(Encoding.UTF8.GetBytes(subject)));
        Assert.Equal(expected.Order(StringComparer.Ordinal), Find(tree, subject).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Filter_FindsThoseThatOverlapWithIt()
    {
        var tree = new PatternTree<string>();
        Array.ForEach(Patterns, pattern => tree.Add(SubjectFilter.Of([pattern])!, pattern));
        Assert.All(Patterns.Concat(["c", "b.>", "*.c.>", "*.*.*", "b.c.d.e"]), asked => Assert.Equal(
            Patterns.Where(pattern => Wildcards.Overlap(pattern, asked)).Order(StringComparer.Ordinal),
            tree.FindOverlapping(SubjectFilter.Of([asked])!).Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void WhatWasRemoved_IsNotFound()
    {
        var tree = new PatternTree<string>();
        var filter = SubjectFilter.Of(["a.b", "c.>"])!;
        tree.Add(filter, "one");
        tree.Add(filter, "two");
        tree.Remove(filter, "one");
        Assert.Equal(["two"], Find(tree, "a.b"));
        Assert.Equal(["two"], Find(tree, "c.d"));
        tree.Remove(filter, "two");
        Assert.Empty(Find(tree, "a.b"));
    }

    private static List<string> Find(PatternTree<string> tree, string subject)
    {
        var found = new List<string>();
        tree.Find(Encoding.UTF8.GetBytes(subject), found);
        return found;
    }
}
