using System.Globalization;
using System.Runtime.InteropServices;

namespace Bayou.Hosting;

/// <summary>
/// Takes the pages of the program's files out of the process, on Linux. Most of them were needed for the start alone, and make up two thirds of an idle
/// server. They stay in the system's cache until it needs the room, and come back with their next use.
/// </summary>
internal sealed class ProgramPages
{
    private const int DontNeed = 4;

    private HashSet<string> _known = [];

    /// <summary>Notes the mappings that there are now. Only those that last until the next call are touched, so none that is being loaded.</summary>
    public void Look() => _known = OperatingSystem.IsLinux() ? ListUnchanged() : [];

    public unsafe void Release()
    {
        var before = _known;
        Look();
        if (!NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "madvise", out var advise))
        {
            return;
        }

        foreach (var mapping in _known.Where(before.Contains))
        {
            var ends = Array.ConvertAll(mapping.Split(' ')[0].Split('-'), static end => nuint.Parse(end, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
            _ = ((delegate* unmanaged<nuint, nuint, int, int>)advise)(ends[0], ends[1] - ends[0], DontNeed);
        }
    }

    /// <summary>The lines of the mappings of code that cannot be written, and have no page that differs from the file. Such a page would be lost.</summary>
    private static HashSet<string> ListUnchanged()
    {
        const string Mappings = "/proc/self/smaps";
        var (found, mapping) = (new HashSet<string>(StringComparer.Ordinal), "");
        foreach (var line in File.Exists(Mappings) ? File.ReadLines(Mappings) : [])
        {
            // To split every line would allocate many megabytes.
            if (IsWanted(line)
                && line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) is [var first, var second, ..] words)
            {
                if (!first.EndsWith(':'))
                {
                    mapping = second is "r--p" or "r-xp" or "r--s" && words is [_, _, _, _, _, var file] && IsCode(file) ? line : "";
                }
                else if (first is "Anonymous:" or "Swap:" && second != "0")
                {
                    mapping = "";
                }
                else if (first == "VmFlags:" && mapping.Length > 0)
                {
                    found.Add(mapping);
                }
            }
        }

        return found;
    }

    /// <summary>Whether a line begins a mapping or is one of the three fields that matter. Fields begin with a capital, and addresses do not.</summary>
    private static bool IsWanted(ReadOnlySpan<char> line) =>
        line is [< 'A' or > 'Z', ..] || line.StartsWith("Anonymous:") || line.StartsWith("Swap:") || line.StartsWith("VmFlags:");

    private static bool IsCode(string file) => file == Environment.ProcessPath || file.EndsWith(".dll", StringComparison.Ordinal)
        || (Path.GetFileName(file) is var name && name.StartsWith("lib", StringComparison.Ordinal) && name.Contains(".so", StringComparison.Ordinal));
}
