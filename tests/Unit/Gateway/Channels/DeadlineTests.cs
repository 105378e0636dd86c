using System.Reflection;
using System.Text;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Monitoring;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;
using Bayou.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Each way by which a request reaches JetStream in a cluster gives it a deadline.</summary>
public sealed class DeadlineTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly StreamSettings Stream =
        new() { Name = "S", Channel = "*S", Subjects = ["s"], Version = 1, Config = """{"name":"S"}"""u8.ToArray() };

    /// <summary>For each method that was called, the time that its request had left, and the time that it was told.</summary>
    private readonly Dictionary<string, (TimeSpan? Left, TimeSpan? Told)> _calls = new(StringComparer.Ordinal);

    private readonly TaskCompletionSource _silence = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IGrainFactory _grains = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task RequestFromAnotherRegion_HasNoMoreTimeThanThatRegionWaits()
    {
        await using var gateway = await StartAsync(Hour);
        await gateway.Api.AnswerAsync(new ForwardedRequest("$G", "$JS.API.INFO", [], Client: null, Hops: 1, IsAudited: false));
        Assert.InRange(_calls[nameof(IMonitoringGrain.GetAccountUsageAsync)].Left ?? Hour, TimeSpan.Zero, JetStreamApi.ForwardTimeout);
    }

    [Fact]
    public async Task RequestOfAnOperation_HasTheTimeThatTheOperationHasLeft()
    {
        await using var gateway = await StartAsync(Hour);
        using var deadline = RequestDeadline.Begin(Hour / 4, TimeProvider.System);
        await gateway.Api.RequestAsync("INFO", []);
        Assert.InRange(_calls[nameof(IMonitoringGrain.GetAccountUsageAsync)].Left ?? Hour, TimeSpan.Zero, Hour / 4);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task PageOfJetStream_HasADeadline(bool isOfOneAccount)
    {
        await using var gateway = await StartAsync(Hour);
        var settings = new ReloadableSettings(new GatewayOptions(), TimeProvider.System);
        var page = new JetStreamPage(
            _ => gateway.Api, gateway.Catalog, _grains, replicas: null, health: null!, settings, new StreamingOptions(), new ApiCounts(),
            new ServerIdentity("test", default), TimeProvider.System);
        var query = new QueryCollection(new Dictionary<string, StringValues>(StringComparer.Ordinal) { ["accounts"] = "1" });
        Assert.NotNull(isOfOneAccount ? await page.BuildAsync(gateway.Account, query) : await page.BuildAsync(query));
        Assert.NotNull(_calls[nameof(IMonitoringGrain.GetAccountUsageAsync)].Left);
    }

    [Theory]
    [InlineData("SERVER.REMOVE", nameof(IStreamsGrain.RemoveServerAsync), true)]
    [InlineData("ACCOUNT.STREAM.MOVE.$G.S", nameof(IStreamsGrain.MoveReplicaAsync), true)]
    [InlineData("ACCOUNT.STREAM.CANCEL_MOVE.$G.S", nameof(IStreamsGrain.CancelMoveAsync), true)]
    [InlineData("SERVER.EVACUATE", nameof(IStreamsGrain.MoveReplicaAsync), false)]
    public async Task ChangeOfTheSystemAccount_TellsItsTime_UnlessItGoesThroughAllStreams(string request, string call, bool hasDeadline)
    {
        await using var gateway = await StartAsync(Hour);
        Ask(gateway, request);
        await _silence.Task.WaitAsync(Timeouts.Long, Cancellation);
        Assert.Equal((hasDeadline, hasDeadline), (_calls[call].Left is not null, _calls[call].Told is not null));
    }

    [Theory]
    [InlineData("SERVER.REMOVE")]
    [InlineData("ACCOUNT.STREAM.MOVE.$G.S")]
    [InlineData("ACCOUNT.STREAM.CANCEL_MOVE.$G.S")]
    [InlineData("META.LEADER.STEPDOWN")]
    public async Task RequestOfTheSystemAccount_EndsAtItsDeadline(string request)
    {
        await using var gateway = await StartAsync(TimeSpan.FromMilliseconds(300));
        var client = await gateway.ConnectAsync();
        await InProcessGateway.SendAsync(client, "SUB inbox 1\r\nPING\r\n");
        await InProcessGateway.ReadUntilAsync(client, "PONG\r\n");
        Ask(gateway, request);
        await InProcessGateway.ReadUntilAsync(client, "10008").WaitAsync(Timeouts.Long, Cancellation);
    }

    private void Ask(InProcessGateway gateway, string request) =>
        new ClusterRequests(gateway.Api, _ => gateway.Api, _grains, replicas: null, TimeProvider.System).OnMessage(new PublishedMessage
        {
            Right = RequestRight.OwnAccount,
            Subject = Encoding.UTF8.GetBytes("$JS.API." + request),
            ReplyTo = "inbox"u8,
            Payload = request.StartsWith("META", StringComparison.Ordinal) ? "{}"u8 : """{"peer":"b"}"""u8,
        });

    /// <summary>Starts the gateway of a cluster of two that answers reads, and no change.</summary>
    private async Task<InProcessGateway> StartAsync(TimeSpan requestTimeout)
    {
        var watchCount = 0;
        var (streams, monitoring) = (Fake.Of<IStreamsGrain>(Answer), Fake.Of<IMonitoringGrain>(Answer));
        _grains = DispatchProxy.Create<IGrainFactory, FixedGrains>();
        ((FixedGrains)_grains).All = [streams, monitoring];
        var gateway = new InProcessGateway(_grains, requestTimeout);
        _ = gateway.Catalog.FollowAsync();
        await gateway.Catalog.Known.WaitAsync(Timeouts.Long, Cancellation);
        return gateway;

        object Answer(string method, object?[] arguments)
        {
            if (method == nameof(IStreamsGrain.WatchAsync))
            {
                return watchCount++ == 0
                    ? Task.FromResult(new CatalogUpdate(1, [Stream], IsComplete: true, Count: 1, ServerCount: 2))
                    : new TaskCompletionSource<CatalogUpdate>().Task;
            }

            _calls[method] = (RequestDeadline.Left, arguments.OfType<TimeSpan?>().FirstOrDefault());
            return method switch
            {
                nameof(IMonitoringGrain.GetAccountUsageAsync) => Task.FromResult<AccountUsage[]>([]),
                nameof(IStreamsGrain.FindAsync) => Task.FromResult<StreamSettings?>(Stream),
                nameof(IStreamsGrain.ListAsync) => Task.FromResult<StreamSettings[]>([Stream]),
                nameof(IStreamsGrain.ListServersAsync) => Task.FromResult<string[]>(["a", "b"]),
                nameof(IStreamsGrain.RemoveServerAsync) or nameof(IStreamsGrain.StepDownAsync) => StaySilent<string?>(),
                _ => (object)StaySilent<StreamChange>(),
            };
        }
    }

    private Task<T> StaySilent<T>()
    {
        _silence.TrySetResult();
        return new TaskCompletionSource<T>().Task;
    }

    /// <summary>A grain factory that has one grain of each interface.</summary>
    public class FixedGrains : DispatchProxy
    {
        internal object[] All { get; set; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            Array.Find(All, targetMethod!.ReturnType.IsInstanceOfType);
    }
}
