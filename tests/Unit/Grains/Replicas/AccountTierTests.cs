using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Shared.Limits;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>An account that has a tier for two replicas and none for one. Its usage is never read, since the clock stands.</summary>
public sealed class AccountTierTests : IStorageQuotas
{
    private static readonly StreamSettings Stream = new() { Name = "A/S", Channel = "A/*S", Subjects = ["s"], Replicas = 1 };

    /// <summary>A message of MQTT that never fits is acknowledged and dropped, but an operator may add the tier a minute later.</summary>
    [Fact]
    public async Task MissingTier_RefusesNoMessageForGood_AndAStreamThatGrowsGetsItsNewOne()
    {
        using var quotas = NewQuotas();
        await using var cluster = await MemoryCluster.StartAsync(3, quotas: quotas);
        var host = cluster.Servers.First().Host;
        await MemoryCluster.InsistAsync(async () => await host.RequireLevelAsync(FormatLevels.Resizing) is null);
        await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(Stream)).Error is null);
        ChannelReplica? leader = null;
        await MemoryCluster.UntilAsync(() => (leader = FindCopies(cluster).FirstOrDefault()) is not null);
        await MemoryCluster.InsistAsync(async () => await MemoryCluster.SendAsync(leader!) is { Error: Refusals.AccountFull });

        Assert.Null((await MemoryCluster.SendAsync(leader!)).NeverFitting);

        await MemoryCluster.InsistAsync(async () => (await host.UpdateStreamAsync(leader!.Stream! with { Replicas = 2 })).Error is null);
        await MemoryCluster.UntilAsync(() => FindCopies(cluster).Count(static copy => copy.Stream?.Replicas == 2) == 2);
        await leader!.Replica.QueryAsync(static () => true);
        Assert.Null(leader.Quota!.Quota.MaxBytes);
    }

    [Fact]
    public async Task StreamThatLacksAServer_StaysInItsTier()
    {
        using var quotas = NewQuotas();
        await using var cluster = await MemoryCluster.StartAsync(1, quotas: quotas);
        await MemoryCluster.InsistAsync(async () => (await cluster.Servers.Single().Host.CreateStreamAsync(Stream with { Replicas = 2 })).Error is null);
        await MemoryCluster.UntilAsync(() => FindCopies(cluster).Any());

        await MemoryCluster.InsistAsync(async () => await MemoryCluster.SendAsync(FindCopies(cluster).Single()) is { Error: null or Refusals.AccountFull });

        Assert.Null(FindCopies(cluster).Single().Quota!.Quota.MaxBytes);
        var (host, deliveries) = cluster.Servers.Select(static server => (server.Host, server.Deliveries)).Single();
        var silos = new SiloCalls(host, grains: null!, new FakeTimeProvider(), NullLogger<SiloCalls>.Instance);
        var monitoring = new MonitoringGrain(host, sessions: null!, new StreamingOptions(), new ChannelReader(host, deliveries, grains: null!), silos);
        Assert.Equal(2, Assert.Single(await monitoring.GetAccountUsageAsync("A")).Replicas);
    }

    [Fact]
    public async Task StreamThatItsAccountRefuses_NeedsAttention()
    {
        using var quotas = NewQuotas();
        await using var cluster = await MemoryCluster.StartAsync(1, quotas: quotas);
        var host = cluster.Servers.Single().Host;
        await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(Stream)).Error is null);
        await MemoryCluster.UntilAsync(() => FindCopies(cluster).Any());
        await MemoryCluster.InsistAsync(async () => await MemoryCluster.SendAsync(FindCopies(cluster).Single()) is { Error: Refusals.AccountFull });

        var trouble = Assert.Single((await new ReplicaReader(host).DescribeServerAsync(withDisk: false)).Troubles ?? []);
        Assert.Equal("stream A/S has refused publishes in the last minute, since an account is at its limit", trouble.Problem);
    }

    /// <summary>A small session must not find the room that the account showed before the reserve was used, which would begin another reserve.</summary>
    [Fact]
    public async Task SessionsOfAFullAccount_GetOneReserve()
    {
        using var quotas = NewQuotas();
        await using var cluster = await MemoryCluster.StartAsync(1, quotas: quotas);
        var sessions = Stream with { Name = "B/$MQTT_sessions", Channel = "B/*$MQTT_sessions", Subjects = ["$MQTT.sessions"], MaxMessagesPerSubject = 1 };
        var host = cluster.Servers.Single().Host;
        await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(sessions)).Error is null);
        await MemoryCluster.UntilAsync(() => host.FindChannel(new ChannelName(sessions.Channel)) is not null);
        await MemoryCluster.InsistAsync(async () => await SaveAsync("session.a"u8.ToArray(), 600_000) is null);

        Assert.Null(await SaveAsync("session.b"u8.ToArray(), 10));
        Assert.Equal(Refusals.AccountFull, await SaveAsync("session.c"u8.ToArray(), 600_000));

        async Task<string?> SaveAsync(byte[] subject, int bytes) =>
            (await MemoryCluster.SendAsync(host.FindChannel(new ChannelName(sessions.Channel))!, subject, [], new byte[bytes])).Error;
    }

    /// <summary>The account counts each replica of the retained value, however few the refusing stream has.</summary>
    [Theory, InlineData(1, false), InlineData(3, true)]
    public async Task RetainedMessage_NeverFits_IfItsValueLeavesNoRoom(int retainedReplicas, bool neverFits)
    {
        using var quotas = NewQuotas();
        await using var cluster = await MemoryCluster.StartAsync(1, quotas: quotas);
        var (host, stream) = (cluster.Servers.Single().Host, Stream with { Name = "B/S", Channel = "B/*S" });
        var retained = Stream with { Name = "B/$MQTT_rmsgs", Channel = "B/*$MQTT_rmsgs", Subjects = ["$MQTT.rmsgs.>"], Replicas = retainedReplicas };
        await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(retained)).Error is null);
        await MemoryCluster.InsistAsync(async () => (await host.CreateStreamAsync(stream)).Error is null);
        await MemoryCluster.UntilAsync(() => host.FindChannel(new ChannelName(stream.Channel)) is not null);
        var channel = host.FindChannel(new ChannelName(stream.Channel))!;
        await MemoryCluster.InsistAsync(async () => (await MemoryCluster.SendAsync(channel, [(byte)'s'], [], new byte[800])).Error is null);

        var result = await MemoryCluster.SendAsync(channel, [(byte)'s'], "NATS/1.0\r\nNmqtt-Retain: 1\r\n\r\n"u8.ToArray(), new byte[250]);

        Assert.Equal((Refusals.AccountFull, neverFits), (result.Error, result.NeverFitting is [0]));
    }

    StorageQuota IStorageQuotas.Find(string account, int replicas, bool isInMemory) => new() { MaxBytes = account == "B" ? 1000 : replicas == 2 ? null : 0 };

    private static IEnumerable<ChannelReplica> FindCopies(MemoryCluster cluster) =>
        cluster.Servers.Select(static server => server.Host.FindChannel(new ChannelName(Stream.Channel))).OfType<ChannelReplica>();

    private QuotaTrackers NewQuotas() =>
        new(static () => throw new NotSupportedException(), () => this, new LimitCounts(), new FakeTimeProvider(), NullLogger.Instance);
}
