using System.Globalization;
using System.Runtime.InteropServices;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>How many files and sockets this process has open, and may have.</summary>
public readonly partial record struct FileDescriptors(long OpenCount, long MaxCount)
{
    private const string LimitName = "Max open files";
    private const int MacLimit = 8; // RLIMIT_NOFILE
    private const long MacNoLimit = long.MaxValue; // RLIM_INFINITY

    /// <summary>As the system tells it; null on Windows, which has no limit.</summary>
    public static FileDescriptors? Measure() =>
        OperatingSystem.IsLinux()
            ? new FileDescriptors(Directory.GetFileSystemEntries("/proc/self/fd").Length, ParseSoftLimit(File.ReadLines("/proc/self/limits")))
        : OperatingSystem.IsMacOS() ? new FileDescriptors(Directory.GetFileSystemEntries("/dev/fd").Length, ReadMacLimit())
        : null;

    /// <summary>The first of the two limits in the line; 0 where there is no limit.</summary>
    internal static long ParseSoftLimit(IEnumerable<string> lines)
    {
        var line = lines.FirstOrDefault(line => line.StartsWith(LimitName, StringComparison.Ordinal)) ?? string.Empty;
        var soft = line[Math.Min(LimitName.Length, line.Length)..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return long.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) ? limit : 0;
    }

    private static long ReadMacLimit()
    {
        Span<long> softAndHard = stackalloc long[2];
        return GetLimit(MacLimit, ref softAndHard[0]) == 0 && softAndHard[0] != MacNoLimit ? softAndHard[0] : 0;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, ref long softAndHard);
}
