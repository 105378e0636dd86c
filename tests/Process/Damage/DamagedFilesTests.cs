using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Damage;

/// <summary>
/// Damage to acknowledged data: the server names the place, and changes nothing. The unit tests of the store try every kind of damage at every place.
/// </summary>
[Trait("Features", "S4")]
public sealed class DamagedFilesTests : IDisposable
{
    private const string Channel = "damage";
    private const int Refused = 1;

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Flipped_byte_in_the_journal_is_refused_with_file_and_offset()
    {
        var launch = await PublishAsync(static server => server.KillAsync());
        var data = new DataDirectory(launch.Directory);
        (var file, var offset) = data.Find(Text(50), "wal");
        DataDirectory.Flip(file, offset + 2);
        var before = data.Fingerprint();
        await using var server = ServerProcess.Begin(launch);
        Assert.Equal(Refused, await server.ExitAsync());
        Assert.Contains("[FTL]", server.Log, StringComparison.Ordinal);
        Assert.Contains(Path.GetFileName(file), server.Log, StringComparison.Ordinal);
        Assert.Contains("offset", server.Log, StringComparison.Ordinal);
        Assert.Equal(before, data.Fingerprint());
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Flipped_byte_in_a_segment_is_never_delivered_and_reported_with_file_and_offset()
    {
        // An orderly stop writes everything to the segments.
        var launch = await PublishAsync(static server => server.StopAsync());
        (var file, var offset) = new DataDirectory(launch.Directory).Find(Text(3), "seg");
        DataDirectory.Flip(file, offset + 2);
        await using var server = await ServerProcess.StartAsync(launch);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync(Channel);
        var line = await server.WaitForLogAsync(Path.GetFileName(file) + ", offset ");
        Assert.NotEmpty(line);
        while (await subscription.NextOrNullAsync(Timeouts.Silence) is { } message)
        {
            Assert.Equal(Text((int)message.Sequence), message.Data.ToStringUtf8());
        }
    }

    private static string Text(int number) => $"message {number:D6}";

    /// <summary>Publishes to a server that then ends in some way.</summary>
    private async Task<ServerLaunch> PublishAsync(Func<ServerProcess, Task<int>> end)
    {
        var launch = new ServerLaunch { Directory = _directory.File("data") };
        await using var server = await ServerProcess.StartAsync(launch);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        for (var i = 1; i <= 100; i++)
        {
            await client.PublishAsync(Channel, Text(i));
        }

        await end(server);
        return launch;
    }
}
