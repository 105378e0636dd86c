using System.Diagnostics;
using Bayou.ClusterTests.Hosting;

namespace Bayou.ClusterTests.Soak;

/// <summary>The resources that a server holds at one moment. Lines of the log that tell of deleted channels are counted apart: clients cause them.</summary>
internal sealed record Footprint(
    double MemoryMegabytes, int Descriptors, int Threads, int LogLines, int DeletionLines, double JournalMegabytes, double StoreMegabytes)
{
    public const string Heading = "memory MB  descriptors  threads  log lines  and of deletions  journal MB  store MB";

    private const double Megabyte = 1 << 20;

    private static readonly string[] Deletions = ["has been deleted", "Deleting channel", "MiB of deleted messages"];

    public static Footprint Of(ClusterNode node)
    {
        using var process = Process.GetProcessById(node.Process.ProcessId);
        var files = new DirectoryInfo(node.DataDirectory).GetFiles("*", SearchOption.AllDirectories).Where(static file => file.Exists).ToList();
        var lines = node.Log.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var deletions = lines.Count(static line => Deletions.Any(words => line.Contains(words, StringComparison.Ordinal)));
        return new Footprint(
            process.WorkingSet64 / Megabyte, process.HandleCount, process.Threads.Count, lines.Length - deletions, deletions,
            files.Where(static file => file.Directory!.Name == "wal").Sum(static file => file.Length) / Megabyte,
            files.Sum(static file => file.Length) / Megabyte);
    }

    /// <summary>The middle value of each figure, since memory goes up and down between two garbage collections. The log only grows.</summary>
    public static Footprint Median(IReadOnlyList<Footprint> all)
    {
        return new Footprint(
            Middle(static one => one.MemoryMegabytes), Middle(static one => one.Descriptors), Middle(static one => one.Threads), all[^1].LogLines,
            all[^1].DeletionLines, Middle(static one => one.JournalMegabytes), Middle(static one => one.StoreMegabytes));

        T Middle<T>(Func<Footprint, T> figure) => all.Select(figure).Order().ElementAt(all.Count / 2);
    }

    /// <summary>The growth since an earlier moment, multiplied.</summary>
    public Footprint Since(Footprint before, double factor) => new(
        factor * (MemoryMegabytes - before.MemoryMegabytes), (int)(factor * (Descriptors - before.Descriptors)), (int)(factor * (Threads - before.Threads)),
        (int)(factor * (LogLines - before.LogLines)), (int)(factor * (DeletionLines - before.DeletionLines)),
        factor * (JournalMegabytes - before.JournalMegabytes), factor * (StoreMegabytes - before.StoreMegabytes));

    public override string ToString() =>
        $"{MemoryMegabytes,9:F1}  {Descriptors,11}  {Threads,7}  {LogLines,9}  {DeletionLines,16}  {JournalMegabytes,10:F1}  {StoreMegabytes,8:F1}";
}
