using System.Globalization;
using System.Runtime.InteropServices;

namespace Bayou.Silo;

/// <summary>The terminal at which a person has typed the command.</summary>
internal static partial class Terminal
{
    /// <summary>
    /// Whether the command may ask questions. A script that is started at a terminal inherits it, and must not be stopped by one. An interactive shell makes
    /// each command the leader of a process group, and a script does not. <c>sudo</c>, <c>ssh -t</c> and <c>docker exec -t</c> make it one too, even in a
    /// script. They are told apart by the command's parent, or by its leading the whole session. Windows has no such signs.
    /// </summary>
    public static bool IsInteractive => !OperatingSystem.IsWindows() && !Console.IsInputRedirected && !Console.IsErrorRedirected
        && GetProcessGroup() == Environment.ProcessId && GetSession(process: 0) != Environment.ProcessId && (!OperatingSystem.IsLinux() || IsParentAShell());

    /// <summary>Reads on another thread, since the console's own read cannot be cancelled.</summary>
    public static Task<string?> ReadLineAsync(CancellationToken cancellation) => Task.Run(Console.ReadLine, cancellation).WaitAsync(cancellation);

    /// <summary>An interactive shell ignores SIGTSTP, so that Ctrl+Z stops only its command.</summary>
    private static bool IsParentAShell()
    {
        const string Ignored = "SigIgn:";
        const int StopSignal = 20;
        try
        {
            return File.ReadLines($"/proc/{GetParent()}/status").FirstOrDefault(static line => line.StartsWith(Ignored, StringComparison.Ordinal)) is { } mask
                && ((ulong.Parse(mask.AsSpan(Ignored.Length), NumberStyles.HexNumber, CultureInfo.InvariantCulture) >> (StopSignal - 1)) & 1) == 1;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The parent has ended or is another user's, so it is not the shell of this user.
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "getppid")]
    private static partial int GetParent();

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetProcessGroup();

    [LibraryImport("libc", EntryPoint = "getsid")]
    private static partial int GetSession(int process);
}
