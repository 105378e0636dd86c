using System.Reflection;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Gateways;

public sealed class GatewayDirectoryTests
{
    private static readonly SessionInfo Session = new(new ClientId("me"), new SessionEpoch(1), ConnId.None, "_INBOX.h");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan HalfASecond = TimeSpan.FromSeconds(0.5);

    private readonly WatchedTime _time = new();
    private readonly Registry _registry = new();
    private readonly GatewayDirectory _gateways;

    public GatewayDirectoryTests()
    {
        var grains = DispatchProxy.Create<IGrainFactory, OneGrain>();
        ((OneGrain)grains).Grain = _registry;
        _gateways = new GatewayDirectory(grains, _time, NullLogger<GatewayDirectory>.Instance);
    }

    [Fact]
    public async Task EndOfSession_WaitsForTheGatewaysThatAreThere()
    {
        var gateway = new Gateway();
        _registry.List = new([gateway], TimeSpan.Zero);
        var ending = _gateways.EndSessionAsync(Session);
        await gateway.Asked.WaitAsync(Timeout, TestContext.Current.CancellationToken);
        Assert.False(ending.IsCompleted);
        gateway.Answer.SetResult();

        await ending.WaitAsync(Timeout, TestContext.Current.CancellationToken);
    }

    /// <summary>A new registry does not know all gateways for five seconds. A client whose id another one had cannot wait for that.</summary>
    [Fact]
    public async Task EndOfSession_IsNotKeptByARegistryThatIsNew_AndGatewaysThatComeLaterHearOfIt()
    {
        _registry.List = new([], TimeSpan.FromSeconds(4));
        var ending = _gateways.EndSessionAsync(Session);
        await PassAsync(HalfASecond);
        await ending.WaitAsync(Timeout, TestContext.Current.CancellationToken);

        var late = new Gateway();
        late.Answer.SetResult();
        _registry.List = new([late], TimeSpan.FromSeconds(3));
        while (!late.Asked.IsCompleted)
        {
            var pause = _time.TimerMade.WaitAsync(TestContext.Current.CancellationToken);
            await Task.WhenAny(late.Asked, pause).WaitAsync(Timeout, TestContext.Current.CancellationToken);
            _time.Advance(HalfASecond);
        }
    }

    [Fact]
    public async Task EndOfSession_IsNotKeptByAGatewayThatIsLost()
    {
        var lost = new Gateway();
        lost.Answer.SetException(new SiloUnavailableException());
        _registry.List = new([lost], TimeSpan.Zero);
        var ending = _gateways.EndSessionAsync(Session);
        await PassAsync(HalfASecond);

        await ending.WaitAsync(Timeout, TestContext.Current.CancellationToken);
    }

    /// <summary>Lets time pass once both the caller's timeout and the pause before the next try have begun.</summary>
    private async Task PassAsync(TimeSpan time)
    {
        Assert.True(await _time.TimerMade.WaitAsync(Timeout, TestContext.Current.CancellationToken));
        Assert.True(await _time.TimerMade.WaitAsync(Timeout, TestContext.Current.CancellationToken));
        _time.Advance(time);
    }

    private sealed class WatchedTime : FakeTimeProvider
    {
        public SemaphoreSlim TimerMade { get; } = new(0);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            TimerMade.Release();
            return timer;
        }
    }

    public class OneGrain : DispatchProxy
    {
        public object? Grain { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Grain;
    }

    private sealed class Registry : IGatewayRegistryGrain
    {
        public GatewayList List { get; set; } = new([], TimeSpan.Zero);

        public Task<GatewayList> ListAsync() => Task.FromResult(List);

        public Task<TimeSpan> RegisterAsync(GatewayId gateway, IGatewayObserver observer, GatewayTroubles? troubles) => throw new NotSupportedException();

        public Task UnregisterAsync(GatewayId gateway) => throw new NotSupportedException();

        public Task<Dictionary<string, string>> ListAdoptedInboxesAsync() => throw new NotSupportedException();
    }

    private sealed class Gateway : IGatewayObserver
    {
        private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Asked => _asked.Task;

        public TaskCompletionSource Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task EndSessionAsync(SessionInfo session)
        {
            Assert.Equal(Session, session);
            _asked.TrySetResult();
            return Answer.Task;
        }

        public Task<DeliveryOutcome> DeliverAsync(Delivery delivery) => throw new NotSupportedException();

        public Task<RequestOutcome> RequestAsync(string inbox, TimeSpan timeout) => throw new NotSupportedException();

        public Task<ConnectedClient[]> ListClientsAsync(Dictionary<string, string> heartbeatInboxes, ReaderQuestion? question) =>
            throw new NotSupportedException();

        public Task<ConnectedClient?> CloseClientAsync(string serverId, ulong cid, bool dryRun) => throw new NotSupportedException();
    }
}
