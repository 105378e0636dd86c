using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Bayou.Hosting;

/// <summary>Restarts the program that this process runs.</summary>
internal static partial class ProcessImage
{
    private const string PredecessorVariable = "BAYOU_PREDECESSOR";

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs just before the program is replaced; not on Windows. Null in a program that embeds the server, whose signals are its own.</summary>
    public static Action? BeforeReplacing { get; set; }

    /// <summary>
    /// Replaces the running program with a fresh start of it, with the same arguments and <paramref name="more"/>. The process keeps its id, so a supervisor
    /// does not notice. For the data it is a kill and a start. Returns only if the system refuses, with the reason.
    /// </summary>
    public static string StartAnew(params string[] more)
    {
        if (OperatingSystem.IsWindows())
        {
            return Environment.UserInteractive ? Succeed() : "whoever looks after services has to do that on this system";
        }

        var arguments = OperatingSystem.IsLinux()
            ? File.ReadAllText("/proc/self/cmdline", Encoding.UTF8).Split('\0')[..^1]
            : [Environment.ProcessPath!, .. ArgumentsFor(Environment.ProcessPath!, Environment.GetCommandLineArgs())];

        BeforeReplacing?.Invoke();

        // Executed by its path, so that a program file that was replaced meanwhile is picked up.
        _ = Execute(Environment.ProcessPath ?? "/proc/self/exe", [.. arguments, .. more, null]);
        return Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
    }

    /// <summary>Waits for the process that this one replaces to exit, if there is one: only then are its files and ports free.</summary>
    public static void AwaitPredecessor()
    {
        if (!int.TryParse(Environment.GetEnvironmentVariable(PredecessorVariable), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            return;
        }

        Environment.SetEnvironmentVariable(PredecessorVariable, null);
        using var predecessor = Process.TryGetProcessById(id, out var running) ? running : null;
        predecessor?.WaitForExit(DrainTimeout);
    }

    /// <summary>
    /// The arguments for starting the program again. The runtime's list begins with the library, which is an argument only if the program is <c>dotnet</c>.
    /// </summary>
    internal static string[] ArgumentsFor(string program, string[] told) => Path.GetFileNameWithoutExtension(program) == "dotnet" ? told : told[1..];

    /// <summary>Starts a new process and ends this one at once, since Windows cannot replace the program of a running process.</summary>
    private static string Succeed()
    {
        var program = Environment.ProcessPath!;
        var start = new ProcessStartInfo(program, ArgumentsFor(program, Environment.GetCommandLineArgs()));
        start.Environment[PredecessorVariable] = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        try
        {
            using var successor = Process.Start(start);
            using var self = Process.GetCurrentProcess();
            self.Kill();
            self.WaitForExit();
            return "this process does not end";
        }
        catch (Win32Exception refusal)
        {
            return refusal.Message;
        }
    }

    [LibraryImport("libc", EntryPoint = "execv", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string path, string?[] arguments);
}
