using System.Diagnostics.CodeAnalysis;
using Bayou.Start;

/// <summary>
/// Runs in a server that has this assembly in <c>DOTNET_STARTUP_HOOKS</c>. It lists the compiled methods in the folder <c>START_RECORDS</c> when the server
/// ends. With <c>START_PROFILE</c> it makes that file of the folder instead, since only the server's program finds all the assemblies.
/// </summary>
[SuppressMessage("Design", "MA0047", Justification = "The runtime looks for this class outside of all namespaces.")]
internal static class StartupHook
{
    /// <summary>The runtime optimizes no method that is called less often.</summary>
    private const int Busy = 1000;

    [SuppressMessage("Reliability", "CA2000", Justification = "It listens as long as the process lives.")]
    public static void Initialize()
    {
        var folder = Environment.GetEnvironmentVariable("START_RECORDS") ?? throw new InvalidOperationException("START_RECORDS names no folder.");
        if (Environment.GetEnvironmentVariable("START_PROFILE") is { } path)
        {
            WriteProfile(folder, path);
            return;
        }

        var compiled = new CompiledMethods();
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
            File.WriteAllLines(Path.Combine(folder, $"{Environment.ProcessId}.methods"), compiled.List().Select(static method => method.ToString()));
    }

    /// <summary>Writes the busy methods if the servers were to count, and else the generic ones.</summary>
    private static void WriteProfile(string folder, string path)
    {
        var listed = Directory.GetFiles(folder, "*.methods").SelectMany(File.ReadLines).Distinct(StringComparer.Ordinal).Select(MethodName.Parse).ToList();
        var methods = Environment.GetEnvironmentVariable("COUNTS") is { Length: > 0 }
            ? FindBusy(listed.ToLookup(static method => method.Title, StringComparer.Ordinal), Counts.Read(Directory.GetFiles(folder, "*.counts"))).ToList()
            : [.. listed.Where(static method => method.IsGeneric).Select(static method => ((Func<MethodName>)(() => method), (Counts?)null))];
        var writer = new ProfileWriter();
        var written = methods.Count(method => writer.TryAdd(method.Name, method.Counts));
        if (written <= methods.Count / 2)
        {
            throw new InvalidOperationException($"The records give only {written} of {methods.Count} methods. Has the runtime changed their format?");
        }

        writer.Save(path);
        Console.Error.WriteLine($"{path}: {written} methods, {methods.Count - written} left out");
    }

    private static IEnumerable<(Func<MethodName> Name, Counts? Counts)> FindBusy(ILookup<string, MethodName> listed, Dictionary<string, Counts> all) =>
        from pair in all
        where pair.Value.Highest >= Busy
        from method in listed[pair.Key].DefaultIfEmpty()
        select ((Func<MethodName>)(() => method ?? MethodName.Find(pair.Key, pair.Value.CodeBytes)), (Counts?)pair.Value);
}
