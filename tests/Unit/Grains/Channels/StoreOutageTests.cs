using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Bayou.Grains.Channels.Log;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

/// <summary>The leader of a channel whose store goes away, as a database does.</summary>
public sealed class StoreOutageTests
{
    private readonly RemoteStore _remote = (RemoteStore)DispatchProxy.Create<ISiloStore, RemoteStore>();

    /// <summary>The leader's tail has moved with the trim, and a database can go away at any moment.</summary>
    [Fact]
    public async Task TrimThatIsTakenAsTheStoreGoesAway_ReachesTheLog()
    {
        await using var fixture = await ConsumerFixture.StartAsync(wrap: _remote.Wrap);
        await fixture.PublishAsync("s.1", "s.2");

        await fixture.Channel.QueryStreamAsync(_ =>
        {
            var trim = fixture.Channel.Trims.TakeBelow(2);
            _remote.IsAway = true;
            fixture.Channel.Replica.Propose(trim);
            return _remote.IsAway = false;
        });

        await fixture.AssertMessagesAsync(2);
    }

    [Fact]
    public async Task ChangeThatFailsAndIsStoredLater_EndsTheTerm_AndTheNextOneHasIt()
    {
        await using var fixture = await ConsumerFixture.StartAsync(wrap: _remote.Wrap);

        var leads = await FailAsync(fixture, new ChannelCommand { CreateSubscription = new SubscriptionRecord { Number = 7, DurableName = "d" } });
        await fixture.Channel.PassBarrierAsync();

        Assert.False(leads);
        Assert.True(await fixture.Channel.QueryAsync(static machine => machine.Find(7) is not null));
    }

    [Fact]
    public async Task ReportThatFailsAndIsStoredLater_KeepsTheLeader()
    {
        await using var fixture = await ConsumerFixture.StartAsync(wrap: _remote.Wrap);

        Assert.True(await FailAsync(fixture, new ChannelCommand { Progress = new Progress { Subscription = 7 } }));
    }

    /// <summary>Has the store go away while it writes a command, and come back. Returns whether the channel was led when the command had failed.</summary>
    private async Task<bool> FailAsync(ConsumerFixture fixture, ChannelCommand command)
    {
        _remote.FailAtEntryOf(fixture.Channel.Group);
        await Assert.ThrowsAsync<ReplicaUnavailableException>(() => fixture.Channel.ProposeAsync(command));
        var leads = fixture.Channel.IsLeading;
        _remote.Recover();
        return leads;
    }

    [SuppressMessage("Performance", "CA1852", Justification = "The proxy derives from it.")]
    internal class RemoteStore : DispatchProxy
    {
        private readonly List<JournalWrite> _held = [];
        private ISiloStore _store = null!;
        private GroupId? _failing;

        public bool IsAway { get; set; }

        public ISiloStore Wrap(ISiloStore store)
        {
            _store = store;
            return (ISiloStore)this;
        }

        public void FailAtEntryOf(GroupId group) => _failing = group;

        public void Recover()
        {
            lock (_held)
            {
                _held.ForEach(_store.Append);
                _held.Clear();
                (IsAway, _failing) = (false, null);
            }
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            lock (_held)
            {
                if (args is [JournalWrite write] && (_held.Count > 0 || (write.Group == _failing && write.Entries.Count > 0)))
                {
                    _held.Add(write);
                    IsAway = true;
                    return null;
                }
            }

            return targetMethod!.Name == $"get_{nameof(ISiloStore.IsAway)}" ? IsAway : targetMethod.Invoke(_store, args);
        }
    }
}
