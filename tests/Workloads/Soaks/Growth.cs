using System.Globalization;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Soaks;

/// <summary>Compares what a process holds in the two lulls of a <see cref="Soak"/>.</summary>
public static class Growth
{
    public const string Heading = "server   lull   age/s  resident/MiB  own/MiB  heap/MiB  files  of the store  sockets  of clients  store/MiB";

    private const long Mebibyte = 1 << 20;

    /// <summary>Indexes and windows for duplicates grow with the messages, so memory may grow by this share of what the store has gained.</summary>
    private const double ShareOfStore = 0.1;

    /// <summary>Each may grow by a share of its first value, and by a fixed amount.</summary>
    private static readonly (string Name, Func<Footprint, long> Of, double Share, long Slack, bool IsMemory)[] Tolerances =
    [
        ("own memory", static one => one.OwnBytes, 0.25, 32 * Mebibyte, true),
        ("heap", static one => one.HeapBytes, 0.25, 16 * Mebibyte, true),
        ("open files", static one => one.Files, 0, 16, false),
        ("sockets", static one => one.Sockets, 0, 8, false),
    ];

    /// <summary>One footprint for the readings of a lull. Memory is at its lowest just after a collection, and connections come and go.</summary>
    public static Footprint Summarize(IReadOnlyList<Footprint> readings)
    {
        return readings[^1] with
        {
            ResidentBytes = readings.Min(static one => one.ResidentBytes),
            OwnBytes = readings.Min(static one => one.OwnBytes),
            HeapBytes = readings.Min(static one => one.HeapBytes),
            Files = Middle(static one => one.Files),
            Sockets = Middle(static one => one.Sockets),
        };

        long Middle(Func<Footprint, long> figure) => readings.Select(figure).Order().ElementAt(readings.Count / 2);
    }

    public static string Row(Server server, string lull, Footprint one) => string.Create(
        CultureInfo.InvariantCulture,
        $"{server,-8} {lull,-5} {one.Age.TotalSeconds,6:F0}  {one.ResidentBytes / Mebibyte,12}  {one.OwnBytes / Mebibyte,7}  {one.HeapBytes / Mebibyte,8}  "
        + $"{one.Files,5}  {one.StoreFiles,12}  {one.Sockets,7}  {one.Clients,10}  {one.StoreBytes / Mebibyte,9}");

    /// <summary>Reports what has grown too much, and returns the verdict for the table.</summary>
    public static string Judge(Ledger ledger, Server server, Footprint first, Footprint last)
    {
        if (first.Start != last.Start)
        {
            if (server.IsLasting)
            {
                ledger.Report("soak: a server that should last has been started again", $"{server} is {last.Age.TotalSeconds:F0} s old, and shows no leak.");
            }

            return "another process, not compared";
        }

        var limits = new List<string>();
        foreach (var (name, of, share, slack, isMemory) in Tolerances)
        {
            var forStore = isMemory ? ShareOfStore * Math.Max(0, last.StoreBytes - first.StoreBytes) : 0;
            var (most, unit) = ((long)((of(first) * (1 + share)) + slack + forStore), isMemory ? Mebibyte : 1);
            limits.Add($"{name} {most / unit}");
            if (of(last) > most)
            {
                var growth = $"from {of(first) / unit} to {of(last) / unit}{(isMemory ? " MiB" : "")}";
                ledger.Report($"soak: growth of {name}", $"{server}: {growth}, and {most / unit} would do.");
            }
        }

        ledger.Count("soak: processes compared");
        return $"may have {string.Join(", ", limits)}";
    }
}
