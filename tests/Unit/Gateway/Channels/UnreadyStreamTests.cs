using System.Text;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.TestKit;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>A gateway's answers about a stream that is still being restored, or that its catalog does not have yet.</summary>
public sealed class UnreadyStreamTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task HalfRestoredStream_IsReadInNoWay()
    {
        await using var gateway = GatewayOf(Named("S").ForRestore());
        var api = gateway.Api;
        var got = await api.Streams.HandleAsync(new ApiSubject(ApiOperation.StreamMsgGet, "S"), """{"seq":1}"""u8.ToArray());
        Assert.Contains("being restored", Encoding.UTF8.GetString(got), StringComparison.Ordinal);
        Assert.Empty(await new DirectReads(api.Streams.Account, channels: null!, TimeProvider.System).FindAsync("S"));
        Assert.Equal(ServerWriter.NoResponders.ToArray(), (await api.Consumers.PullAsync("S", "c", default, "inbox"))?.ToArray());

        var answer = "";
        await new StreamSnapshots(api.Streams, api.Consumers, grains: null!, stored: null!, api.Replies, api.Advisories, TimeProvider.System).HandleAsync(
            "S", new ApiCall("", """{"deliver_subject":"inbox"}"""u8.ToArray(), static () => null), bytes => answer = Encoding.UTF8.GetString(bytes));
        Assert.Contains("being restored", answer, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("$MQTT_sessions")]
    [InlineData("$MQTT_log")]
    [InlineData("$MQTT_rmsgs")]
    [InlineData(null)]
    public async Task Mqtt_IsServed_OnlyIfNoneOfItsStreamsIsBeingRestored(string? restoring)
    {
        string[] names = ["$MQTT_sessions", "$MQTT_log", "$MQTT_rmsgs"];
        await using var gateway = GatewayOf(Array.ConvertAll(names, name => name == restoring ? Named(name).ForRestore() : Named(name)));
        using var catalog = gateway.Catalog;
        _ = catalog.FollowAsync();
        await catalog.Known.WaitAsync(Timeouts.Long, Cancellation);
        Assert.Equal(restoring is null, MqttStreams.Find(gateway.Api) is not null);
        Assert.Equal(restoring is not null, await Record.ExceptionAsync(() => MqttStreams.CreateAsync(gateway.Api, replicas: 1)) is MqttException);
    }

    [Fact]
    public async Task CreationThatFindsTheStream_IsAnsweredOnceTheGatewayTakesItsPublishes()
    {
        await using var gateway = GatewayOf(Named("S"));
        using var catalog = gateway.Catalog;
        var creating = gateway.Api.Streams.HandleAsync(new ApiSubject(ApiOperation.StreamCreate, "S"), """{"name":"S"}"""u8.ToArray());
        Assert.False(creating.IsCompleted);
        _ = catalog.FollowAsync();
        await creating.WaitAsync(Timeouts.Long, Cancellation);
        Assert.NotNull(catalog.Find("S"));
    }

    /// <summary>Until then it would take itself for a server alone, and refuse replicas for good.</summary>
    [Fact]
    public async Task Request_WaitsUntilTheGatewayKnowsItsCluster()
    {
        await using var gateway = GatewayOf(serverCount: 3, waitsForCatalog: true, Named("S"));
        using var catalog = gateway.Catalog;
        var creating = gateway.Api.RequestAsync("STREAM.CREATE.S", """{"name":"S","num_replicas":3}"""u8.ToArray());

        _ = catalog.FollowAsync();

        // The cluster has answered, which has this stream with one replica.
        Assert.Contains("already in use", Encoding.UTF8.GetString(await creating.WaitAsync(Timeouts.Long, Cancellation)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task RequestOfTheSystemAccount_IsNotRefusedAsOnAServerAlone_WhileTheClusterIsUnknown()
    {
        await using var gateway = new InProcessGateway(requestTimeout: TimeSpan.FromMilliseconds(1), waitsForCatalog: true);
        var client = await gateway.ConnectAsync();
        await InProcessGateway.SendAsync(client, "SUB inbox 1\r\nPING\r\n");
        await InProcessGateway.ReadUntilAsync(client, "PONG\r\n");

        new ClusterRequests(gateway.Api, _ => gateway.Api, grains: null!, replicas: null, TimeProvider.System).OnMessage(
            new PublishedMessage { Right = RequestRight.OwnAccount, Subject = "$JS.API.META.LEADER.STEPDOWN"u8, ReplyTo = "inbox"u8 });

        await InProcessGateway.ReadUntilAsync(client, "\"err_code\":10008").WaitAsync(Timeouts.Long, Cancellation);
    }

    [Fact]
    public async Task WaitForTheCluster_EndsWithTheTimeThatItsRequestHasLeft()
    {
        await using var gateway = new InProcessGateway(requestTimeout: TimeSpan.FromDays(1), waitsForCatalog: true);

        Assert.Null(await gateway.Api.WaitUntilReadyAsync(timeLeft: TimeSpan.FromMilliseconds(1)).WaitAsync(Timeouts.Long, Cancellation));
    }

    private static StreamSettings Named(string name) => new()
    {
        Name = name,
        Channel = "*" + name,
        Subjects = [name],
        Replicas = 1,
        Version = 1,
        Config = Encoding.UTF8.GetBytes($$"""{"name":"{{name}}","allow_direct":true}"""),
    };

    /// <summary>A gateway whose cluster has these streams, and tells the catalog of them once.</summary>
    private static InProcessGateway GatewayOf(params StreamSettings[] streams) => GatewayOf(serverCount: 1, waitsForCatalog: false, streams);

    private static InProcessGateway GatewayOf(int serverCount, bool waitsForCatalog, params StreamSettings[] streams)
    {
        var watchCount = 0;
        var grain = Fake.Of<IStreamsGrain>((method, arguments) => method switch
        {
            nameof(IStreamsGrain.FindAsync) => Task.FromResult(Array.Find(streams, stream => stream.Name == (string)arguments[0]!)),
            nameof(IStreamsGrain.CreateAsync) => Task.FromResult(new StreamChange(StreamOutcome.Exists, streams[0])),
            nameof(IStreamsGrain.WatchAsync) when watchCount++ == 0 =>
                Task.FromResult(new CatalogUpdate(1, streams, IsComplete: true, streams.Length, serverCount, 4, null)),
            nameof(IStreamsGrain.WatchAsync) => (object)new TaskCompletionSource<CatalogUpdate>().Task,
            _ => throw new NotSupportedException(method),
        });
        return new InProcessGateway(Fake.Of<IGrainFactory>((_, _) => grain), Timeouts.Long, waitsForCatalog);
    }
}
