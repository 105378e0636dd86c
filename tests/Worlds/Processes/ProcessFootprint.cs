using System.Globalization;
using Bayou.Workloads.Stages;

namespace Bayou.Worlds.Processes;

/// <summary>Reads what a process holds from <c>/proc</c>.</summary>
internal static class ProcessFootprint
{
    /// <summary>Null if the process has ended.</summary>
    /// <param name="processId">The process.</param>
    /// <param name="store">The directory of its store.</param>
    /// <param name="clients">The connections that the world's clients have to it.</param>
    public static Footprint? Read(int processId, string store, int clients)
    {
        try
        {
            var status = File.ReadAllLines($"/proc/{processId}/status");
            var open = new DirectoryInfo($"/proc/{processId}/fd").EnumerateFileSystemInfos().Select(static link => link.LinkTarget).OfType<string>().ToList();
            var sockets = open.Count(static target => target.StartsWith("socket:", StringComparison.Ordinal));
            var storeFiles = open.Distinct(StringComparer.Ordinal)
                .Count(target => target.StartsWith(store, StringComparison.Ordinal) && !target.EndsWith(" (deleted)", StringComparison.Ordinal));
            return new Footprint
            {
                ResidentBytes = BytesOf(status, "VmRSS:"),
                OwnBytes = BytesOf(status, "RssAnon:"),
                Files = open.Count - sockets - storeFiles,
                StoreFiles = storeFiles,
                Sockets = sockets - clients,
                Clients = clients,
                StoreBytes = new DirectoryInfo(store).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Exists ? file.Length : 0),
            };
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>A process that has ended and is not reaped yet has no such lines.</summary>
    private static long BytesOf(string[] status, string field) => Array.Find(status, line => line.StartsWith(field, StringComparison.Ordinal)) is { } found
        ? 1024 * long.Parse(found[field.Length..^"kB".Length], CultureInfo.InvariantCulture)
        : throw new IOException($"The process has no {field}");
}
