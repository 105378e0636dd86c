using System.Runtime.InteropServices;

namespace Bayou.Silo.Signals;

/// <summary>Requests to a running server from outside, with the signals of nats-server.</summary>
internal static class ServerSignal
{
    public const PosixSignal Quit = PosixSignal.SIGINT;
    public const PosixSignal Terminate = PosixSignal.SIGTERM;
    /// <summary>Reloads the configuration.</summary>
    public const PosixSignal Reload = PosixSignal.SIGHUP;

    /// <summary>Opens the log file again. The numbers of the two user signals differ between systems.</summary>
    public static PosixSignal Reopen => (PosixSignal)(OperatingSystem.IsLinux() ? 10 : 30);

    /// <summary>Sends the clients away and stops.</summary>
    public static PosixSignal LameDuck => (PosixSignal)(OperatingSystem.IsLinux() ? 12 : 31);

    /// <summary>The number of the signal for a command name of nats-server; null for an unknown command.</summary>
    public static int? NumberOf(string command) => command switch
    {
        "stop" => 9,
        "quit" => NumberOf(Quit),
        "term" => NumberOf(Terminate),
        "reload" => NumberOf(Reload),
        "reopen" => NumberOf(Reopen),
        "ldm" => NumberOf(LameDuck),
        _ => null,
    };

    /// <summary>The system's number for a signal that .NET has a name for.</summary>
    public static int NumberOf(PosixSignal signal) => signal switch
    {
        PosixSignal.SIGHUP => 1,
        PosixSignal.SIGINT => 2,
        PosixSignal.SIGQUIT => 3,
        PosixSignal.SIGTERM => 15,
        _ => (int)signal,
    };
}
