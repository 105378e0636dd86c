using Bayou.Load.Reporting;

namespace Bayou.Load.SideBySide;

/// <summary>Measures Bayou and its peer in turn, and keeps a row for each figure.</summary>
/// <param name="pairs">Pairs of runs for a figure that is repeated.</param>
public sealed class Scoreboard(int pairs)
{
    private readonly Table _table = new(["", "Bayou", "peer", "ratio", "target", ""]);

    /// <summary>Runs both sides, each of them first in half of the pairs.</summary>
    public List<(TResult Bayou, TResult Peer)> InTurn<TSide, TResult>((TSide Bayou, TSide Peer) sides, Func<TSide, TResult> run) =>
        [.. Enumerable.Range(0, pairs).Select(pair => pair % 2 == 0 ? (run(sides.Bayou), run(sides.Peer)) : Swap(run(sides.Peer), run(sides.Bayou)))];

    /// <summary>Adds the medians of a figure, and the median of its ratios.</summary>
    public void AddRatio<T>(string name, IReadOnlyList<(T Bayou, T Peer)> runs, Func<T, double> figure, Target target)
    {
        var ratio = Statistics.Median(runs.Select(run => figure(run.Bayou) / figure(run.Peer)));
        var (bayou, peer) = (Statistics.Median(runs.Select(run => figure(run.Bayou))), Statistics.Median(runs.Select(run => figure(run.Peer))));
        Add([name, Figure.Format(bayou), Figure.Format(peer), $"{ratio:F2}", $"{target}", target.Judge(ratio)]);
    }

    /// <summary>Adds a figure whose target does not depend on the peer.</summary>
    public void AddFigure(string name, double bayou, double? peer, Target target) =>
        Add([name, Figure.Format(bayou), peer is { } other ? Figure.Format(other) : "", "", $"{target}", target.Judge(bayou)]);

    public void AddGap(string name, string reason) => Add([name, "", "", "", "", reason]);

    public void Print(TextWriter output) => _table.Print(output);

    private static (T, T) Swap<T>(T peer, T bayou) => (bayou, peer);

    private void Add(string[] row)
    {
        _table.Add(row);
        Console.Error.WriteLine(string.Join("  ", row));
    }
}

/// <summary>The bound that a figure or a ratio should keep.</summary>
public readonly record struct Target(double Bound, bool IsUpper)
{
    public static Target AtLeast(double bound) => new(bound, IsUpper: false);

    public static Target AtMost(double bound) => new(bound, IsUpper: true);

    public string Judge(double value) => (IsUpper ? value <= Bound : value >= Bound) ? "reached" : "missed";

    public override string ToString() => $"{(IsUpper ? "<=" : ">=")} {Bound:0.##}";
}
