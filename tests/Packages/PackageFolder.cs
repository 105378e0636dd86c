using System.Globalization;
using System.Reflection;
using Bayou.TestKit;
using Xunit;

namespace Bayou.PackageTests;

/// <summary>
/// The packages, made from the sources as they are, and a folder elsewhere in which a user works with them. They have a version of their own, so that no
/// package in a cache is taken for them. All other packages come from the registry. The server has only its package for any system, which is made in a
/// fraction of the time.
/// </summary>
public sealed class PackageFolder : IAsyncLifetime
{
    public static readonly IReadOnlyList<string> Libraries = ["Aspire", "Client", "Dashboard", "Hosting", "Postgres", "Telemetry", "Testing"];
    private readonly TemporaryDirectory _directory = new();

    /// <summary>Collection of the tests that build the sources, one after the other.</summary>
    public const string Sources = "Sources";

    /// <summary>The sources.</summary>
    public static string Repository { get; } =
        typeof(PackageFolder).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static attribute => attribute.Key == "Repository").Value!;

    public string Version { get; } = string.Create(CultureInfo.InvariantCulture, $"0.0.0-test{Environment.ProcessId}");

    public async ValueTask InitializeAsync()
    {
        var solution = _directory.File("Packages.slnf");
        var projects = string.Join(", ", Libraries.Select(static name => $"\"Libraries/{name}/{name}.csproj\"").Append("\"Silo/Silo.csproj\""));
        await File.WriteAllTextAsync(solution, $$"""
            { "solution": { "path": "{{Repository}}Solution.sln", "projects": [{{projects}}] } }
            """);
        await File.WriteAllTextAsync(_directory.File("nuget.config"), """
            <configuration>
              <packageSources>
                <add key="bayou" value="artifacts" />
              </packageSources>
            </configuration>
            """);
        await RunAsync(
            _directory.Path, "pack", solution, "-c", "Release", "-o", _directory.File("artifacts"), $"-p:PackageVersion={Version}",
            "-p:PackagedRuntimes=any", "-p:RunAnalyzers=false");
    }

    /// <summary>Makes a new folder that has the packages as a source.</summary>
    public string Create(string name) => Directory.CreateDirectory(_directory.File(name)).FullName;

    /// <summary>Makes a project there that references packages, those of the sources by name alone.</summary>
    public async Task<string> CreateProjectAsync(string name, string program, params string[] packages)
    {
        var folder = Create(name);
        var references = packages.Select(package => package.Split(' ') is [var id, var version]
            ? $"<PackageReference Include=\"{id}\" Version=\"{version}\" />"
            : $"<PackageReference Include=\"{package}\" Version=\"{Version}\" />");
        await File.WriteAllTextAsync(Path.Combine(folder, name + ".csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
              </PropertyGroup>
              <ItemGroup>{string.Concat(references)}</ItemGroup>
            </Project>
            """);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);
        await RunAsync(folder, "build", "-o", "out");
        return Path.Combine(folder, "out", name);
    }

    public static Task<string> RunAsync(string folder, params string[] arguments) => Programs.RunAsync(["dotnet", .. arguments], folder, 2 * Timeouts.Long);

    public async ValueTask DisposeAsync()
    {
        _directory.Dispose();
        var kept = await Programs.RunAsync(["dotnet", "nuget", "locals", "global-packages", "--list", "--force-english-output"]);
        foreach (var package in Directory.EnumerateDirectories(kept.Split(": ")[1].Trim(), "bayou*"))
        {
            if (Path.Combine(package, Version) is var ours && Directory.Exists(ours))
            {
                Directory.Delete(ours, recursive: true);
            }
        }
    }
}
