using System.ComponentModel;
using System.Diagnostics;

namespace Bayou.Silo.Signals;

/// <summary>Finds the servers on this machine, for a signal that names no process.</summary>
internal static class RunningServers
{
    private const string Program = "bayou";
    private const string Runtime = "dotnet";

    public static List<int> Find()
    {
        using var self = Process.GetCurrentProcess();
        var servers = new List<int>();
        foreach (var process in Process.GetProcesses())
        {
            using (process)
            {
                if (process.Id != self.Id && IsServer(self.ProcessName, process.ProcessName, ReadArguments(process.Id)))
                {
                    servers.Add(process.Id);
                }
            }
        }

        return servers;
    }

    /// <summary>Whether a process is a Bayou server, rather than another .NET program or a Bayou command, whose first argument is a word.</summary>
    /// <param name="own">The name of the present process, which may be a copy under another name.</param>
    /// <param name="name">The name of the other process.</param>
    /// <param name="arguments">The arguments of the other process.</param>
    public static bool IsServer(string own, string name, IReadOnlyList<string> arguments)
    {
        if (name == Runtime)
        {
            var library = arguments.TakeWhile(static argument => !argument.EndsWith(".dll", StringComparison.OrdinalIgnoreCase)).Count();
            return library < arguments.Count && Path.GetFileName(arguments[library]) == $"{Program}.dll" && HasFlagsOnly([.. arguments.Skip(library + 1)]);
        }

        return (name == Program || name == own) && HasFlagsOnly(arguments);
    }

    private static bool HasFlagsOnly(IReadOnlyList<string> arguments) => arguments is [] or [['-', ..], ..];

    /// <summary>The arguments of a process; empty if the system does not tell, or the process has ended.</summary>
    private static string[] ReadArguments(int processId)
    {
        try
        {
            return (OperatingSystem.IsLinux() ? File.ReadAllText($"/proc/{processId}/cmdline").Split('\0') : AskForArguments(processId))
                is [_, .. var arguments, _] ? arguments : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or Win32Exception)
        {
            return [];
        }
    }

    /// <summary>Reads the arguments with <c>ps</c>, as on macOS. Arguments with blanks get split, which does not matter here.</summary>
    private static string[] AskForArguments(int processId)
    {
        var start = new ProcessStartInfo("ps", ["-ww", "-o", "args=", "-p", $"{processId}"]) { RedirectStandardOutput = true, UseShellExecute = false };
        using var shown = Process.Start(start)!;
        return [.. shown.StandardOutput.ReadToEnd().Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries), ""];
    }
}
