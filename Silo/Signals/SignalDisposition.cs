using System.Runtime.InteropServices;

namespace Bayou.Silo.Signals;

/// <summary>
/// Resets inherited signal dispositions. Shells make a process that a script starts with <c>&amp;</c> ignore SIGINT and SIGQUIT, nohup makes it ignore SIGHUP,
/// and .NET keeps that. But these signals must stop and reload a server however it was started.
/// </summary>
internal static partial class SignalDisposition
{
    private const nint Default = 0;
    private const nint Ignored = 1;

    /// <summary>Enough fields for the <c>sigaction</c> structure of any system; the first is the handler.</summary>
    private const int ActionFieldCount = 64;

    /// <summary>Call before anything is written to the console. .NET looks at these two signals then, and does not take one that is ignored.</summary>
    public static void HeedInterrupts()
    {
        if (!OperatingSystem.IsWindows())
        {
            Heed(ServerSignal.NumberOf(PosixSignal.SIGINT));
            Heed(ServerSignal.NumberOf(PosixSignal.SIGQUIT));
        }
    }

    /// <summary>
    /// Call before registering a .NET handler. An ignored signal gets a C function without effect as its handler, since with the default it would end the
    /// process until the registration is done.
    /// </summary>
    public static void PrepareForHandler(int signal)
    {
        if (IsIgnored(signal))
        {
            SetHandler(signal, NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out var harmless) ? harmless : Default);
        }
    }

    public static void Ignore(int signal) => SetHandler(signal, Ignored);

    public static bool IsIgnored(int signal)
    {
        Span<nint> action = stackalloc nint[ActionFieldCount];
        return GetAction(signal, 0, ref action[0]) == 0 && action[0] == Ignored;
    }

    private static void Heed(int signal)
    {
        if (IsIgnored(signal))
        {
            SetHandler(signal, Default);
        }
    }

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int GetAction(int signal, nint next, ref nint current);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);
}
