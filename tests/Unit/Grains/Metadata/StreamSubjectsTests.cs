using Bayou.Grains.Metadata;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Metadata;

public sealed class StreamSubjectsTests
{
    /// <summary>Property: the tree finds what a comparison of each pair finds. Subjects are short and have few tokens, so that many of them overlap.</summary>
    [Fact]
    public void TheTree_FindsWhatALookAtEachFinds()
    {
        var random = new Random(20_261_222);
        for (var run = 0; run < 300; run++)
        {
            var subjects = new StreamSubjects();
            var taken = new Dictionary<string, string>();
            for (var step = 0; step < 40; step++)
            {
                var subject = NewSubject(random);
                var others = taken.Where(other => Wildcards.Overlap(other.Key, subject)).ToList();
                var found = subjects.FindOthers([subject], owner: "nobody").FirstOrDefault();
                Assert.Equal(others.Count > 0, found is not null);
                if (found is null)
                {
                    taken.Add(subject, $"s{step}");
                    subjects.Add([subject], $"s{step}");
                    Assert.Null(subjects.FindOthers([subject], $"s{step}").FirstOrDefault());
                }
                else
                {
                    Assert.Contains(found, others.Select(static other => other.Value));
                    var (gone, owner) = others[random.Next(others.Count)];
                    taken.Remove(gone);
                    subjects.Remove([gone], owner);
                }
            }
        }
    }

    [Fact]
    public void Accounts_HaveTheSameSubjects()
    {
        var subjects = new StreamSubjects();
        subjects.Add(["orders.*"], "ORDERS");
        Assert.Null(subjects.FindOthers([">"], "EAST/ORDERS").FirstOrDefault());
        subjects.Add(["orders.*"], "EAST/ORDERS");
        subjects.Remove(["orders.*"], "ORDERS");
        Assert.Equal((null, "EAST/ORDERS"), (subjects.FindOthers([">"], "OTHER").FirstOrDefault(), subjects.FindOthers([">"], "EAST/OTHER").FirstOrDefault()));
    }

    private static string NewSubject(Random random)
    {
        var tokens = Enumerable.Range(0, random.Next(1, 5)).Select(_ => random.Next(8) == 0 ? "*" : "ab"[random.Next(2)].ToString()).ToArray();
        return string.Join('.', random.Next(6) == 0 ? [.. tokens, ">"] : tokens);
    }
}
