using Bayou.Load.Reporting;

namespace Bayou.Load.SideBySide;

/// <summary>Runs rows with neighbours on Bayou and its peer, prints all their figures, and puts those with a goal on the scoreboard.</summary>
public static class NeighbourTable
{
    private static readonly string[] Times = ["p50", "p99", "p99.9", "max", "sent late, p99"];
    private static readonly string[] Tails = ["p99", "p99.9"];
    private static readonly string[] Counts = ["refused", "repeated", "unanswered", NeighbourRow.WarmedBy];

    /// <summary>Measures the named rows, and the rows without a neighbour that they are held against.</summary>
    public static void Measure(Scoreboard board, (MeasuredProgram Bayou, MeasuredProgram Peer) programs, string[] names, TimeSpan duration, double scale)
    {
        var picked = NeighbourRow.All.Where(row => names.Contains(row.Name)).ToList();
        var table = new Table(["times in us", "", .. Times, .. Tails.Select(static tail => $"{tail} / alone"), .. Counts, "neighbour"]);
        List<(RunResult Bayou, RunResult Peer)> alone = [];
        try
        {
            foreach (var row in NeighbourRow.All.Where(row => picked.Exists(other => other == row || (row.Prepare is null && other.Replicas == row.Replicas))))
            {
                var runs = board.InTurn(programs, program => row.Run(program, duration, scale));
                alone = row.Prepare is null ? runs : alone;
                var (bayou, bayouAlone) = (MedianOf(runs, static run => run.Bayou), MedianOf(alone, static run => run.Bayou));
                var (peer, peerAlone) = (MedianOf(runs, static run => run.Peer), MedianOf(alone, static run => run.Peer));
                table.Add([row.Title, "Bayou", .. Describe(row, bayou, bayouAlone)]);
                table.Add(["", "peer", .. Describe(row, peer, peerAlone)]);
                foreach (var tail in Tails)
                {
                    board.AddRatio($"{row.Title}, {tail}, us", runs, run => run[tail], Target.AtMost(1));
                    if (row.Prepare is not null)
                    {
                        board.AddFigure($"{row.Title}, {tail} / alone", bayou[tail] / bayouAlone[tail], peer[tail] / peerAlone[tail], Target.AtMost(3));
                    }
                }
            }
        }
        finally
        {
            // The rows before a failure are still worth having.
            table.Print(Console.Out);
        }
    }

    private static RunResult MedianOf(List<(RunResult Bayou, RunResult Peer)> runs, Func<(RunResult Bayou, RunResult Peer), RunResult> side) =>
        RunResult.MedianOf([.. runs.Select(side)]);

    private static string[] Describe(NeighbourRow row, RunResult run, RunResult alone) =>
    [
        .. Times.Select(time => Figure.Format(run[time])),
        .. Tails.Select(tail => $"{run[tail] / alone[tail]:F2}"),
        .. Counts.Select(count => $"{run[count]:N0}"),
        row.Prepare is null ? "" : $"at work in {run[NeighbourRow.Busy]:0.#} of {run["time"]:0.#} s{DescribeRate(run.Metrics[^1])}",
    ];

    private static string DescribeRate(Metric last) => last.Name == NeighbourRow.Busy ? "" : $", {Figure.Format(last.Value)} {last.Unit} {last.Name}";
}
