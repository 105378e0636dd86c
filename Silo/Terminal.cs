using System.Runtime.InteropServices;

namespace Bayou.Silo;

/// <summary>The terminal at which a person has typed the command.</summary>
internal static partial class Terminal
{
    /// <summary>
    /// Whether the command may ask questions. A script that is started at a terminal inherits it, and must not be stopped by one. An interactive shell makes
    /// each command the leader of a process group, and a script does not. Windows has no such sign.
    /// </summary>
    public static bool IsInteractive =>
        !OperatingSystem.IsWindows() && !Console.IsInputRedirected && !Console.IsErrorRedirected && GetProcessGroup() == Environment.ProcessId;

    /// <summary>Reads on another thread, since the console's own read cannot be cancelled.</summary>
    public static Task<string?> ReadLineAsync(CancellationToken cancellation) => Task.Run(Console.ReadLine, cancellation).WaitAsync(cancellation);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetProcessGroup();
}
