using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>A deletion on a real terminal, at which "n" is typed.</summary>
public sealed class TerminalTests
{
    /// <summary>The second line makes a job of the command as <c>sudo</c> does. The last leaves it alone on its terminal, as <c>ssh -t</c> does.</summary>
    [Theory, Trait("Stage", "extended")]
    [InlineData("bash --norc -ic \"COMMAND; true\"", true)]
    [InlineData("bash -c \"set -m; COMMAND; true\"", false)]
    [InlineData("COMMAND; true", false)]
    [InlineData("exec COMMAND", false)]
    public async Task Only_a_command_of_an_interactive_shell_asks(string line, bool asks)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Programs.Have("script"), "script of util-linux is not installed.");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await server.AdministerAsync("stream add T");
        line = line.Replace("COMMAND", $"'{ServerProgram.Path}' stream rm T -s {server.Monitoring}", StringComparison.Ordinal);

        var (_, said) = await Programs.TryAsync(["sh", "-c", "echo n | SHELL=/bin/sh script -qc \"$0\" /dev/null", line]);

        Assert.Equal((asks, !asks), (said.Contains("[y/N]", StringComparison.Ordinal), said.Contains("Stream T is deleted", StringComparison.Ordinal)));
    }
}
