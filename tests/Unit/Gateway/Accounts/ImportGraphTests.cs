using Bayou.Gateway.Accounts;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Gateway.Accounts;

/// <summary>Loops of imported services, compared with a search that looks at each pair of imports.</summary>
public sealed class ImportGraphTests
{
    private static readonly string[] Accounts = ["A", "B", "C"];
    private static readonly string[] Subjects = ["a", "a.b", "a.*", "a.>", "*.b", "*", ">", "b", "b.a"];

    [Fact]
    public void Loops_AreThoseThatAnImportClosesByItself_OrWithOthers()
    {
        var random = new Random(1);
        var loops = 0;
        for (var i = 0; i < 5000; i++)
        {
            var imports = Enumerable.Range(0, random.Next(1, 5)).Select(_ => (Importer: Choose(Accounts), Import: Make())).ToList();
            var graph = new ImportGraph();
            imports.ForEach(one => graph.Add(one.Importer, one.Import));
            foreach (var (importer, import) in imports)
            {
                var expected = IsInCycle(import, imports);
                loops += expected ? 1 : 0;
                Assert.True(expected == graph.IsInCycle(importer, import), string.Join("; ", imports));
            }
        }

        Assert.InRange(loops, 100, 10_000);

        string Choose(string[] some) => some[random.Next(some.Length)];
        ImportOptions Make() => new() { Account = Choose(Accounts), Subject = Choose(Subjects), To = Choose(Subjects), IsService = random.Next(4) != 0 };
    }

    [Fact]
    public void LoopOverASubjectOfManyTokens_IsFound()
    {
        var subject = string.Join('.', Enumerable.Repeat("a", 250_000));
        var graph = new ImportGraph();
        graph.Add("B", new() { Account = "A", Subject = subject, To = subject, IsService = true });

        Assert.True(graph.IsInCycle("A", new() { Account = "B", Subject = subject, To = subject, IsService = true }));
    }

    private static bool IsInCycle(ImportOptions import, List<(string Importer, ImportOptions Import)> all)
    {
        var reached = new HashSet<ImportOptions>(ReferenceEqualityComparer.Instance);
        var ahead = new Queue<ImportOptions>([import]);
        while (ahead.TryDequeue(out var from))
        {
            foreach (var (_, next) in all.Where(one => one.Importer == from.Account && one.Import.IsService && from.IsService
                && Wildcards.Intersect(one.Import.To, from.Subject) is not null))
            {
                if (reached.Add(next))
                {
                    ahead.Enqueue(next);
                }
            }
        }

        return reached.Contains(import);
    }
}
