using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>Two threads that take two locks in opposite orders wait for each other for ever.</summary>
public sealed class LockOrderTests
{
    private static readonly Lazy<LockNesting> Server = new(static () =>
        new(ProjectTests.Program.Except(["Silo", "Client"]).Select(static project => Path.Combine(AppContext.BaseDirectory, $"Bayou.{project}.dll"))));

    [Fact]
    public void Locks_AreTakenInTheOrderOfTheirPage()
    {
        var rows = (
            from cells in SourceTree.Read("docs/internals/locks.md").Split('\n').Select(static line => line.Split('|'))
            where cells.Length > 2 && int.TryParse(cells[1], out _)
            from name in cells[2].Split(',')
            select KeyValuePair.Create(name.Trim(' ', '`'), int.Parse(cells[1]))).ToDictionary(StringComparer.Ordinal);
        var pairs = Server.Value.FindPairs().ToList();

        Assert.Contains(pairs, static pair => pair is { Outer: "ChannelPublisher._answering", Inner: "ChannelPublisher" });
        Assert.Empty(rows.Keys.Except(pairs.SelectMany(static pair => (string[])[pair.Outer, pair.Inner])));
        Assert.Empty(
            from pair in pairs
            where rows.TryGetValue(pair.Outer, out var outer) && rows.TryGetValue(pair.Inner, out var inner) && inner <= outer
            select $"{pair.Inner} is taken under {pair.Outer}: {pair.Path}");
    }

    /// <summary>A published message can reach every subscriber in the code, so the locks that it passes are left to the page's order.</summary>
    [Fact]
    public void Locks_FormNoCycle()
    {
        var pairs = Server.Value.FindPairs().Where(static pair => !pair.Path.Contains("MessageDispatcher.Dispatch", StringComparison.Ordinal)).ToList();

        // Takes away the pairs that begin or end a chain, until only cycles are left.
        while (pairs.Find(pair => !pairs.Exists(next => next.Outer == pair.Inner) || !pairs.Exists(before => before.Inner == pair.Outer)) is
            { Outer: not null } end)
        {
            pairs.Remove(end);
        }

        Assert.Empty(pairs.Select(static pair => $"{pair.Inner} is taken under {pair.Outer}: {pair.Path}"));
    }
}
