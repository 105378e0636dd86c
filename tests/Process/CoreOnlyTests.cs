using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Servers for core NATS alone.</summary>
public sealed class CoreOnlyTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Servers_with_streaming_turned_off_share_a_folder_store_nothing_and_answer_no_streaming_client()
    {
        await using var first = await StartAsync("first");
        await using var second = await StartAsync("second");
        await using var connection = await NatsConnection.ConnectAsync(second.Port);
        Assert.True((await connection.RequestAsync(StanClient.Discover, [])).IsNoResponders);
        await second.GetPageAsync("/healthz");
        Assert.Equal(0, await first.StopAsync());
        Assert.Empty(Directory.GetDirectories(_directory.Path));
    }

    private async Task<ServerProcess> StartAsync(string name)
    {
        var launch = new ServerLaunch { Directory = _directory.Path, ConfigurationFile = _directory.File(name + ".conf") };
        var text = $"listen: \"127.0.0.1:{launch.Port}\"\nhttp: \"127.0.0.1:{launch.MonitoringPort}\"\nstreaming: false";
        await File.WriteAllTextAsync(launch.ConfigurationFile, text, TestContext.Current.CancellationToken);
        return await ServerProcess.StartAsync(launch);
    }
}
