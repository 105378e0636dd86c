using System.Reflection;

namespace Bayou.TestKit;

/// <summary>The server's executable: the one built with the tests, or the one that BAYOU_PROGRAM names.</summary>
public static class ServerProgram
{
    public static string Path { get; } = Environment.GetEnvironmentVariable("BAYOU_PROGRAM") is { Length: > 0 } named ? named : Built();

    /// <summary>Publishes the server with its runtime for another system into a folder, and leaves the build as it is. Returns the executable.</summary>
    public static async Task<string> PublishAsync(string runtime, string folder)
    {
        using var build = new TemporaryDirectory();
        string[] command =
        [
            "dotnet", "publish", Metadata("ServerProject"), "-c", "Release", "-r", runtime, "--self-contained", "--artifacts-path", build.Path, "-o", folder,
        ];
        await Programs.RunAsync(command, timeout: TimeSpan.FromMinutes(10));
        return System.IO.Path.Combine(folder, "bayou");
    }

    private static string Built()
    {
        var path = Metadata("ServerProgram");
        return File.Exists(path) ? path : throw new FileNotFoundException("The server has not been built.", path);
    }

    private static string Metadata(string key) =>
        typeof(ServerProgram).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(attribute => attribute.Key == key).Value!;
}
