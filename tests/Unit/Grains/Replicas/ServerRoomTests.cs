using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

public sealed class ServerRoomTests
{
    private const string Sessions = "$MQTT_sessions";

    [Fact]
    public async Task Leader_RefusesWhileAFollowerIsFull()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.PublishAsync("S");
        var leader = await cluster.LeaderAsync("S");
        var follower = cluster.Servers.First(server => server != leader);
        await LimitAsync(cluster, follower, 1);
        Assert.Equal(Refusals.ServerFull, (await MemoryCluster.SendAsync(leader["S"])).Error);
        cluster.Limits[follower.Name] = 1 << 30;
        await cluster.PublishAsync("S");
    }

    [Fact]
    public async Task FollowerThatIsDown_MissesNoMoreThanItHasRoomFor()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        await cluster.CreateAsync("S");
        await cluster.CreateAsync("T");
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        MemoryCluster.Server[] leaders = [await cluster.LeaderAsync("S"), await cluster.LeaderAsync("T")];
        var follower = cluster.Servers.Except(leaders).First();
        await LimitAsync(cluster, follower, 10_000);
        await cluster.EndAsync(isKilled: true, follower);

        Assert.True(await IsStoredAsync(cluster, "T", "a", 4000));
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(static server => server.Host.Registry.Room.TakenBytes(isInMemory: false) > 8000));
        Assert.False(await IsStoredAsync(cluster, "S", "a", 4000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 1000));
    }

    [Fact]
    public async Task StreamAtItsOwnLimit_GoesOnOnAFullServer()
    {
        await using var cluster = await StartAsync("S", static stream => stream with { MaxBytes = 10_000 });
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        cluster.Limits["s0"] = 8000;
        Assert.False(await IsStoredAsync(cluster, "S", "a", 1000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
        Assert.True(await IsStoredAsync(cluster, "S", "a", 4000));
    }

    [Theory]
    [InlineData("session.>", "session.a")]
    [InlineData("$MQTT.sessions", "$MQTT.sessions")]
    public async Task PublishOfAClient_IsRefusedInAStreamWithTheNameOfTheSessions(string captured, string subject)
    {
        await using var cluster = await StartAsync(Sessions, stream => stream with { Subjects = [captured] });
        cluster.Limits["s0"] = 1;
        Assert.False(await IsStoredAsync(cluster, Sessions, subject, 10));
    }

    [Fact]
    public async Task FullServer_SavesKnownSessions_AndNewOnesWithinAReserve()
    {
        await using var cluster = await StartAsync(Sessions, static stream => stream with { Subjects = ["$MQTT.sessions"], MaxMessagesPerSubject = 1 });
        cluster.Limits["s0"] = 1;
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 600_000, version: 0));
        Assert.False(await IsStoredAsync(cluster, Sessions, "session.b", 600_000, version: 0));
        Assert.True(await IsStoredAsync(cluster, Sessions, "session.a", 600_000, version: 1));
    }

    /// <summary>The others note a heartbeat's clock before its room, so it takes a second one to be sure.</summary>
    private static async Task LimitAsync(MemoryCluster cluster, MemoryCluster.Server limited, long bytes)
    {
        cluster.Limits[limited.Name] = bytes;
        for (var i = 0; i < 2; i++)
        {
            var sent = limited.Host.Services.Now;
            await MemoryCluster.UntilAsync(
                () => cluster.Servers.All(server => server == limited || server.Host.Services.Liveness.EchoFor(limited.Host.Life.Silo) > sent));
        }
    }

    private static async Task<MemoryCluster> StartAsync(string stream, Func<StreamSettings, StreamSettings> change)
    {
        var cluster = await MemoryCluster.StartAsync(1);
        await cluster.CreateAsync(stream, change);
        return cluster;
    }

    private static async Task<bool> IsStoredAsync(MemoryCluster cluster, string stream, string subject, int bytes, int? version = null)
    {
        var headers = Encoding.ASCII.GetBytes(version is null ? "" : $"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: {version}\r\n\r\n");
        var result = await MemoryCluster.SendAsync((await cluster.LeaderAsync(stream))[stream], Encoding.ASCII.GetBytes(subject), headers, new byte[bytes]);
        Assert.True(result.Error is null or Refusals.ServerFull, result.Error);
        return result is { Error: null, Verdicts: null or [] };
    }
}
