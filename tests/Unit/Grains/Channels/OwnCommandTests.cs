using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Bayou.Storage;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

/// <summary>Commands that a channel's leader proposes by itself.</summary>
public sealed class OwnCommandTests
{
    /// <summary>The leader's tail has moved with the trim, and a database can go away at any moment.</summary>
    [Fact]
    public async Task TrimThatIsTakenAsTheStoreGoesAway_ReachesTheLog()
    {
        var proxy = DispatchProxy.Create<ISiloStore, RemoteStore>();
        var remote = (RemoteStore)proxy;
        await using var fixture = await ConsumerFixture.StartAsync(wrap: store =>
        {
            remote.Store = store;
            return proxy;
        });
        await fixture.PublishAsync("s.1", "s.2");

        await fixture.Channel.QueryStreamAsync(_ =>
        {
            var trim = fixture.Channel.Trims.TakeBelow(2);
            remote.IsAway = true;
            fixture.Channel.Replica.Propose(trim);
            return remote.IsAway = false;
        });

        await fixture.AssertMessagesAsync(2);
    }

    [SuppressMessage("Performance", "CA1852", Justification = "The proxy derives from it.")]
    internal class RemoteStore : DispatchProxy
    {
        public ISiloStore? Store { get; set; }

        public bool IsAway { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == $"get_{nameof(ISiloStore.IsAway)}" ? IsAway : targetMethod.Invoke(Store, args);
    }
}
