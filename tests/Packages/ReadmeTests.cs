using Bayou.TestKit;
using Xunit;

namespace Bayou.PackageTests;

/// <summary>Commands of the README, in a new clone.</summary>
[Collection(PackageFolder.Sources)]
[Trait("Stage", "long")]
public sealed class ReadmeTests
{
    private const string Prompt = "$ ";

    /// <summary>CI runs in a new clone that is already built.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true, Traits = ["Stage", "long"])]
    public async Task Server_of_the_first_command_stores_a_message_and_shows_it(bool isCloned)
    {
        using var directory = new TemporaryDirectory();
        var clone = isCloned ? directory.File("clone") : PackageFolder.Repository;
        if (isCloned)
        {
            Assert.SkipUnless(Path.Exists(Path.Combine(PackageFolder.Repository, ".git")), "These sources are no repository; nothing can be cloned.");
            await Programs.RunAsync(["git", "clone", "--quiet", new Uri(PackageFolder.Repository).AbsoluteUri, clone]);
        }

        var blocks = (await File.ReadAllTextAsync(Path.Combine(clone, "README.md"), TestContext.Current.CancellationToken)).Split("```");
        var run = blocks[1].Split('\n', StringSplitOptions.RemoveEmptyEntries)[1].Split(" -- ");
        await using var server = ServerProcess.Begin(new ServerLaunch
        {
            Directory = directory.File("data"),
            Wrapper = ["sh", "-c", "cd $0 && exec \"$@\"", clone, .. run[0].Split(' '), .. isCloned ? [] : (string[])["--no-build"]],
            Program = "--",
            Flags = run[1].Split(' '),
        });
        await server.ReadyAsync(2 * Timeouts.Long);

        var bayou = Path.Combine(clone, "Silo/bin/Release/net11.0/bayou");
        var steps = blocks.Single(static block => block.StartsWith("\n" + Prompt, StringComparison.Ordinal)).Split(Prompt)[1..];
        Assert.NotEmpty(steps);
        foreach (var step in steps)
        {
            (var command, var expected) = step.Split('\n', StringSplitOptions.RemoveEmptyEntries) switch { var lines => (lines[0], lines[1..]) };
            var output = await Programs.RunAsync(["sh", "-c", $"{command.Replace("bayou", bayou, StringComparison.Ordinal)} -s 127.0.0.1:{server.Port}"]);
            Assert.Equal(WithoutTimes(expected), WithoutTimes(output.TrimEnd().Split('\n')));
        }
    }

    /// <summary>Lines without times, sorted, since errors and output are read separately.</summary>
    private static IEnumerable<string> WithoutTimes(IEnumerable<string> lines) =>
        lines.Select(static line => string.Concat(line.Where(static sign => !char.IsDigit(sign)))).Order(StringComparer.Ordinal);
}
