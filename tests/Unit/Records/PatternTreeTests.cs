using System.Text;
using Bayou.Records;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Records;

public sealed class PatternTreeTests
{
    private const int ManyTokens = 500_000;

    private static readonly Gen<string> Subjects = OneOf("a", "é", "c", "*", ">").Array[1, 5].Select(static tokens => string.Join('.', tokens));

    private static readonly Gen<string> Patterns = Gen.Select(OneOf("a", "é", "*").Array[0, 3], OneOf("a", "é", "*", ">"))
        .Select(static (head, last) => string.Join('.', [.. head, last]));

    /// <summary>Each step adds or removes one of three items. The expected results come from a look at each pattern that is left.</summary>
    [Fact]
    public void AfterAnyChanges_ItFindsWhatALookAtEachPatternFinds() =>
        Gen.Select(Gen.Select(Patterns, OneOf("x", "y", "z"), Gen.Bool).Array[0, 120], Subjects.Array[8], Patterns.Array[8])
            .ForAll(static (steps, subjects, asked) =>
            {
                var (tree, kept) = (new PatternTree<string>(), new HashSet<(string Pattern, string Item)>());
                foreach (var (pattern, item, isAdded) in steps)
                {
                    if (isAdded)
                    {
                        tree.Add(pattern, item);
                        kept.Add((pattern, item));
                    }
                    else
                    {
                        tree.Remove(pattern, item);
                        kept.Remove((pattern, item));
                    }
                }

                Assert.All(subjects, subject => Assert.Equal(
                    Expected(pattern => Wildcards.Matches(Encoding.UTF8.GetBytes(pattern), Encoding.UTF8.GetBytes(subject))), Find(tree, subject)));
                Assert.All(asked, other => Assert.Equal(
                    Expected(pattern => Wildcards.Overlap(pattern, other)), tree.FindOverlapping(other).Order(StringComparer.Ordinal)));
                foreach (var (pattern, item) in kept)
                {
                    Assert.False(tree.IsEmpty);
                    tree.Remove(pattern, item);
                }

                Assert.True(tree.IsEmpty);

                IEnumerable<string> Expected(Func<string, bool> fits) =>
                    kept.Where(entry => fits(entry.Pattern)).Select(static entry => entry.Item).Order(StringComparer.Ordinal);
            });

    [Theory]
    [InlineData("a")]
    [InlineData("*")]
    public void APatternOfHalfAMillionTokens_IsFoundAndRemoved(string token)
    {
        var (tree, pattern) = (new PatternTree<string>(), Repeat(token));
        tree.Add(pattern, "deep");

        Assert.Equal(["deep"], Find(tree, Repeat("a")));
        Assert.Empty(Find(tree, Repeat("a") + ".a"));
        Assert.All([">", Repeat("*"), Repeat("a")], other => Assert.Equal(["deep"], tree.FindOverlapping(other)));
        tree.Remove(pattern, "deep");
        Assert.True(tree.IsEmpty);

        static string Repeat(string token) => string.Join('.', Enumerable.Repeat(token, ManyTokens));
    }

    [Fact]
    public void ASearch_AllocatesNothing()
    {
        var (tree, found) = (new PatternTree<string>(), new List<string>());
        Array.ForEach(["a.b", "a.*", ">"], pattern => Array.ForEach(["x", "y"], item => tree.Add(pattern, item)));
        tree.Find("a.b"u8, found);
        found.Clear();

        var before = GC.GetAllocatedBytesForCurrentThread();
        tree.Find("a.b"u8, found);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(6, found.Count);
    }

    private static Gen<string> OneOf(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(index => texts[index]);

    private static List<string> Find(PatternTree<string> tree, string subject)
    {
        var found = new List<string>();
        tree.Find(Encoding.UTF8.GetBytes(subject), found);
        found.Sort(StringComparer.Ordinal);
        return found;
    }
}
