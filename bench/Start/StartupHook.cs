using System.Diagnostics.CodeAnalysis;
using Bayou.Start;

/// <summary>Records in a server that has this assembly in <c>DOTNET_STARTUP_HOOKS</c>, and adds to the file in <c>START_PROFILE</c> when it ends.</summary>
[SuppressMessage("Design", "MA0047", Justification = "The runtime looks for this class outside of all namespaces.")]
internal static class StartupHook
{
    [SuppressMessage("Reliability", "CA2000", Justification = "It listens as long as the process lives.")]
    public static void Initialize()
    {
        var path = Environment.GetEnvironmentVariable("START_PROFILE") ?? throw new InvalidOperationException("START_PROFILE names no file.");
        var compiled = new CompiledGenerics();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Console.Error.WriteLine(ProfileWriter.Write(path, compiled.Methods));
    }
}
