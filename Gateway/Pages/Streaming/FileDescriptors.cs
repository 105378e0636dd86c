using System.Globalization;
using System.Runtime.InteropServices;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>The number of files and sockets that this process has open, and its limit.</summary>
public readonly partial record struct FileDescriptors(long OpenCount, long MaxCount)
{
    private const string LimitName = "Max open files";
    private const int MacLimit = 8; // RLIMIT_NOFILE
    private const long MacNoLimit = long.MaxValue; // RLIM_INFINITY

    /// <summary>Reads both numbers from the operating system; null on Windows, which has no limit.</summary>
    public static FileDescriptors? Measure() =>
        OperatingSystem.IsLinux()
            ? new FileDescriptors(Directory.GetFileSystemEntries("/proc/self/fd").Length, ParseSoftLimit(File.ReadLines("/proc/self/limits")))
        : OperatingSystem.IsMacOS() ? new FileDescriptors(Directory.GetFileSystemEntries("/dev/fd").Length, ReadMacLimit())
        : null;

    /// <summary>Reads the soft limit of open files from the lines of <c>/proc/self/limits</c>; 0 if there is no limit.</summary>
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
