using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

public sealed class GatewayRegistrationTests
{
    /// <summary>The registry is a grain, and may throw any exception that its metadata throw.</summary>
    [Fact]
    public async Task RenewalThatFailed_IsNotTheLast()
    {
        using var registry = new Registry();
        var time = new FakeTimeProvider();
        var log = new FakeLogger();
        using var registration = new GatewayRegistration(new GatewayId(1), () => registry, static () => { }, time, log);
        await registration.StartAsync(null!);
        Assert.True(await registry.NextCallAsync());

        registry.Failure = new InvalidOperationException("broken");
        for (var second = 0; second < 12; second++)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.True(await registry.NextCallAsync());
        }

        // Each call begins when the one before it is complete.
        registry.Failure = null;
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await registry.NextCallAsync());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await registry.NextCallAsync());
        Assert.Equal(3004, Assert.Single(log.Collector.GetSnapshot()).Id.Id);
        time.Advance(TimeSpan.FromSeconds(3.5));
        Assert.True(registration.IsCurrent);
        await registration.StopAsync();
    }

    [Fact]
    public async Task RenewalThatIsLost_DoesNotHoldUpTheNext()
    {
        using var registry = new Registry();
        var time = new FakeTimeProvider();
        using var registration = new GatewayRegistration(new GatewayId(1), () => registry, static () => { }, time, new FakeLogger());
        await registration.StartAsync(null!);
        Assert.True(await registry.NextCallAsync());

        registry.IsSilent = true;
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await registry.NextCallAsync());
        registry.IsSilent = false;
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await registry.NextCallAsync());
    }

    private sealed class Registry : IGatewayRegistryGrain, IDisposable
    {
        private readonly SemaphoreSlim _calls = new(0);

        public Exception? Failure { get; set; }

        public bool IsSilent { get; set; }

        public Task<bool> NextCallAsync() => _calls.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);

        public Task<TimeSpan> RegisterAsync(GatewayId gateway, IGatewayObserver observer, GatewayTroubles? troubles)
        {
            var answer = IsSilent ? new TaskCompletionSource<TimeSpan>().Task
                : Failure is null ? Task.FromResult(TimeSpan.FromSeconds(5))
                : Task.FromException<TimeSpan>(Failure);
            _calls.Release();
            return answer;
        }

        public Task UnregisterAsync(GatewayId gateway) => Task.CompletedTask;

        public Task<GatewayList> ListAsync() => throw new NotSupportedException();

        public Task<Dictionary<string, string>> ListAdoptedInboxesAsync() => throw new NotSupportedException();

        public void Dispose() => _calls.Dispose();
    }
}
