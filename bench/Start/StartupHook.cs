using System.Diagnostics.CodeAnalysis;
using Bayou.Start;

/// <summary>
/// Runs in a server that has this assembly in <c>DOTNET_STARTUP_HOOKS</c>. It lists the compiled methods in the folder <c>START_RECORDS</c> when the server
/// ends. With <c>START_PROFILE</c> it makes that file of the folder instead, since only the server's program finds all the assemblies.
/// </summary>
[SuppressMessage("Design", "MA0047", Justification = "The runtime looks for this class outside of all namespaces.")]
internal static class StartupHook
{
    [SuppressMessage("Reliability", "CA2000", Justification = "It listens as long as the process lives.")]
    public static void Initialize()
    {
        var folder = Environment.GetEnvironmentVariable("START_RECORDS") ?? throw new InvalidOperationException("START_RECORDS names no folder.");
        if (Environment.GetEnvironmentVariable("START_PROFILE") is { } path)
        {
            var (written, leftOut) = ServerRecords.WriteProfile(folder, path, withCounts: Environment.GetEnvironmentVariable("COUNTS") is { Length: > 0 });
            Console.Error.WriteLine($"{path}: {written} methods, {leftOut} left out");
            return;
        }

        var compiled = new CompiledMethods();
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
            File.WriteAllLines(Path.Combine(folder, $"{Environment.ProcessId}.methods"), compiled.List().Select(static method => method.ToString()));
    }
}
