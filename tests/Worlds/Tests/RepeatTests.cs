using System.Diagnostics;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>A seed gives the same world each time. Simulated worlds take the thread pool over, so these tests start the program again.</summary>
[Trait("Kind", "Process")]
public sealed class RepeatTests
{
    private static readonly Dictionary<string, string> OtherMachine = new(StringComparer.Ordinal)
    {
        ["TZ"] = "Pacific/Chatham",
        ["DOTNET_PROCESSOR_COUNT"] = "7",
        ["DOTNET_GCTotalPhysicalMemory"] = "0x300000000",
        ["DOTNET_GCgen0size"] = "0x2000000",
    };

    [Theory]
    [InlineData(10, 6, "")]
    [InlineData(2, 1, "--only Monitoring,Schedules,Nemesis")]
    [InlineData(2, 1, "--only Channels,Database")]
    public async Task Seed_GivesTheSameHashOnAnotherMachineAndAfterOtherWorlds(int seeds, int repeated, string options)
    {
        using var otherFolder = new TemporaryDirectory();
        var all = await RunAsync(firstSeed: "1", seeds, options, folder: "", []);
        var again = all[^repeated..];

        Assert.Equal(again, await RunAsync(firstSeed: again[0].Split(' ', ':')[1], repeated, options, otherFolder.Path, OtherMachine));
        Assert.Equal(seeds, all.Select(static line => line.Split(' ')[^1]).Distinct().Count());
    }

    private static async Task<string[]> RunAsync(string firstSeed, int seeds, string options, string folder, Dictionary<string, string> variables)
    {
        var line = $"run --first-seed {firstSeed} --seeds {seeds} {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var start = new ProcessStartInfo("dotnet", [typeof(RepeatTests).Assembly.Location, .. line]) { WorkingDirectory = folder };
        foreach (var (name, value) in variables)
        {
            start.Environment[name] = value;
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        var (_, output, errors) = await Programs.CaptureAsync(start, limit.Token);
        var verdicts = Array.FindAll(output.Split('\n'), static line => line.StartsWith("seed ", StringComparison.Ordinal));
        Assert.True(verdicts.Length == seeds, output + errors);
        return verdicts;
    }
}
