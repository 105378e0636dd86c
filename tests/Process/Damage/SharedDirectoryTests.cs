using Bayou.ProcessTests.Tracing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Damage;

/// <summary>Two servers on one data directory: the second does not start.</summary>
[Trait("Stage", "extended")]
public sealed class SharedDirectoryTests
{
    /// <summary>This also holds where the runtime does not lock files, as users of slow network file systems configure it.</summary>
    [Theory]
    [InlineData("0")]
    [InlineData("1")]
    public Task Second_server_on_one_directory_is_refused_and_the_first_goes_on(string isWithoutLocksOfTheRuntime) =>
        RequireOneServerAsync(directory => new ServerLaunch
        {
            Directory = directory.File("data"),
            Wrapper = ["env", "DOTNET_SYSTEM_IO_DISABLEFILELOCKING=" + isWithoutLocksOfTheRuntime],
        });

    [Fact]
    [Trait("Stage", "long")]
    public async Task Second_server_is_refused_where_the_file_system_has_no_locks_and_the_first_warns()
    {
        var servers = 0;
        var log = await RequireOneServerAsync(
            directory => Strace.Trace(directory.File("data"), directory.File($"trace{servers++}"), "flock", "flock:error=EOPNOTSUPP"));
        Assert.Matches(@"\[WRN\] The file system of \S+ \(\w+\) has no locks\. ", log);
    }

    private static async Task<string> RequireOneServerAsync(Func<TemporaryDirectory, ServerLaunch> launch)
    {
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(launch(directory));
        await using var second = ServerProcess.Begin(launch(directory));
        Assert.Equal(1, await second.ExitAsync());
        Assert.Contains($"The data directory {directory.File("data")} is in use by another server", second.Log, StringComparison.Ordinal);

        await using var connection = await NatsConnection.ConnectAsync(first.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("shared", "still here");
        return first.Log;
    }
}
