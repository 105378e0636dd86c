using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Deployment;

/// <summary>Copies of the scripts that build a release, with stand-ins for the programs that they run.</summary>
[Trait("Kind", "Process")]
[Trait("Stage", "extended")]
public sealed class ReleaseScriptTests : IDisposable
{
    private readonly TemporaryDirectory _folder = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("profile", 0, "earlier")]
    [InlineData("profile packages", 0, "Bayou.nupkg NOTES.md SHA256SUMS")]
    [InlineData("packages misspelt", 1, "earlier")]
    public async Task EarlierRelease_IsRemovedOnlyForANewOne(string parts, int exitCode, string files)
    {
        var result = await ReleaseAsync(parts, "Linux x86_64");

        Assert.True(result.ExitCode == exitCode, result.Output);
        Assert.Equal(files.Split(' '), Directory.GetFiles(_folder.File("artifacts/release")).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task ProgramThatGetsNoCountsOnThisMachine_IsBuiltWithAWarning()
    {
        var (exitCode, output) = await ReleaseAsync("linux-x64", "Darwin arm64");

        Assert.Equal(0, exitCode);
        Assert.Contains("linux-x64 gets no counts", output, StringComparison.Ordinal);
    }

    /// <summary>The script changes its folder before it starts them. The stand-in for the load tool ends the run.</summary>
    [Fact]
    public async Task Recording_FindsItsProgramsByRelativePaths()
    {
        await CopyAsync("bench/Start/record.sh");
        await WriteAsync("tools/curl", "#!/bin/sh\n");
        await WriteAsync("server", "#!/bin/sh\n");
        await WriteAsync("load", "#!/bin/sh\nexit 42\n");

        Assert.Equal(42, (await RunAsync("bench/Start/record.sh ./server ./load ./hook")).ExitCode);
    }

    public void Dispose() => _folder.Dispose();

    private async Task<(int ExitCode, string Output)> ReleaseAsync(string parts, string machine)
    {
        await CopyAsync("build/release.sh");
        foreach (var name in "bench/Start/record.sh tools/curl LICENSE README.md SECURITY.md CONTRIBUTING.md docs deploy artifacts/release/earlier".Split(' '))
        {
            await WriteAsync(name, "#!/bin/sh\n");
        }

        await WriteAsync("tools/uname", $"#!/bin/sh\necho {machine}\n");
        await WriteAsync("tools/dotnet", """
            #!/bin/sh
            case $1 in
              pack) touch artifacts/release/Bayou.nupkg ;;
              publish) mkdir "$7" ;;
              *) echo 1.0.0 ;;
            esac
            """);
        await WriteAsync("CHANGELOG.md", "## 1.0.0\n");
        return await RunAsync($"build/release.sh {parts}");
    }

    private Task<(int ExitCode, string Output)> RunAsync(string command) =>
        Programs.TryAsync(["env", $"PATH={_folder.File("tools")}:{Environment.GetEnvironmentVariable("PATH")}", .. command.Split(' ')], _folder.Path);

    private async Task CopyAsync(string name) => await WriteAsync(name, await File.ReadAllTextAsync(Path.Combine(RepositoryRoot.Path, name), Cancellation));

    private async Task WriteAsync(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(name))!);
        await File.WriteAllTextAsync(_folder.File(name), text, Cancellation);
        await Programs.RunAsync(["chmod", "+x", _folder.File(name)]);
    }
}
