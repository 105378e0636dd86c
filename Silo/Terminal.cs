using System.Runtime.InteropServices;

namespace Bayou.Silo;

/// <summary>The terminal at which a person has typed the command.</summary>
internal static partial class Terminal
{
    /// <summary>
    /// Whether the command may ask questions. A script that is started at a terminal inherits it, and must not be stopped by one. An interactive shell makes
    /// each command the leader of a process group, and a script does not. A command of <c>ssh -t</c> or <c>docker exec -t</c> leads its whole session, and may
    /// come from a script too. Windows has no such signs.
    /// </summary>
    public static bool IsInteractive => !OperatingSystem.IsWindows() && !Console.IsInputRedirected && !Console.IsErrorRedirected
        && GetProcessGroup() == Environment.ProcessId && GetSession(process: 0) != Environment.ProcessId;

    /// <summary>Reads on another thread, since the console's own read cannot be cancelled.</summary>
    public static Task<string?> ReadLineAsync(CancellationToken cancellation) => Task.Run(Console.ReadLine, cancellation).WaitAsync(cancellation);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int GetProcessGroup();

    [LibraryImport("libc", EntryPoint = "getsid")]
    private static partial int GetSession(int process);
}
