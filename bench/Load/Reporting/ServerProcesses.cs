using System.Diagnostics;
using System.Globalization;

namespace Bayou.Load.Reporting;

/// <summary>The processes of a server (three for a cluster). Empty when no process id was given.</summary>
public sealed class ServerProcesses(IReadOnlyList<int> processIds)
{
    public bool IsEmpty => processIds.Count == 0;

    /// <summary>CPU time used so far, user and system, of all processes. Linux counts it in steps of 10 ms.</summary>
    public TimeSpan CpuTime() => new(Sum(static process => process.TotalProcessorTime.Ticks));

    /// <summary>Write system calls so far (write, writev and their kin; not send), or null where the system does not tell us.</summary>
    public long? WriteCalls() => SumOfIo("syscw:");

    /// <summary>Bytes so far that were sent to a disk, or are in the page cache on their way there; null where the system does not tell us.</summary>
    public long? WrittenBytes() => SumOfIo("write_bytes:");

    /// <summary>Bytes so far that were read from a disk and not from the page cache; null where the system does not tell us.</summary>
    public long? ReadBytes() => SumOfIo("read_bytes:");

    /// <summary>Resident memory of all processes, in bytes.</summary>
    public long ResidentBytes() => Sum(static process => process.WorkingSet64);

    /// <summary>The part of that which is not read from files, on Linux.</summary>
    public long PrivateBytes() => processIds.Sum(static id => FieldOf($"/proc/{id}/status", "RssAnon:") << 10);

    private long? SumOfIo(string field)
    {
        try
        {
            return OperatingSystem.IsLinux() ? processIds.Sum(id => FieldOf($"/proc/{id}/io", field)) : null;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }

    private long Sum(Func<Process, long> field)
    {
        try
        {
            return processIds.Sum(id =>
            {
                using var process = Process.GetProcessById(id);
                return field(process);
            });
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            throw new LoadException($"A process cannot be read: is its id right? {exception.Message}", exception);
        }
    }

    private static long FieldOf(string path, string name)
    {
        var line = Read(path).Split('\n').FirstOrDefault(text => text.StartsWith(name, StringComparison.Ordinal))
            ?? throw new LoadException($"{path} has no {name} line.");
        return long.Parse(line[name.Length..].Replace("kB", "", StringComparison.Ordinal), CultureInfo.InvariantCulture);
    }

    private static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (IOException exception)
        {
            throw new LoadException($"Cannot read {path}: is the process id right?", exception);
        }
    }
}
