using System.Collections.Immutable;
using System.Net;
using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Membership;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class ConfirmedMembershipTests
{
    /// <summary>An earlier silo of the same server is dead for sure. Of the other server only Orleans' probes say so.</summary>
    [Theory]
    [InlineData(false, SiloStatus.Dead, false)]
    [InlineData(false, SiloStatus.ShuttingDown, true)]
    [InlineData(true, SiloStatus.Dead, true)]
    public async Task Table_TakesNoDeathThatTheLinksDoNotConfirm(bool isOwnServer, SiloStatus status, bool isTaken)
    {
        // Never started: a host that has led for three seconds gives up a server that it has not heard.
        using var store = SiloStore.Open(new MemoryDisk(), new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        await using var host = new ReplicaHost(
            store, new StreamingOptions(), new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, TimeProvider.System),
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
        using var deaths = new DeathWatch(host, new CurrentSilo(), TimeProvider.System, NullLogger<DeathWatch>.Instance);
        var table = new ConfirmedMembership(DispatchProxy.Create<IMembershipTable, WillingTable>(), deaths, host);
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1), SiloName = isOwnServer ? host.Name : "other", Status = status,
        };
        Assert.Equal(isTaken, await table.UpdateRow(entry, etag: "1", new TableVersion(2, "1")));
    }

    [Fact]
    public async Task Death_ThatOrleansPutsOff_IsWrittenAllTheSame()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (time, silo) = (fixture.Time, new CurrentSilo());
        using var deaths = new DeathWatch(fixture.Host, silo, time, NullLogger<DeathWatch>.Instance);
        var rows = DispatchProxy.Create<IMembershipTable, OneRowTable>();
        var earlier = ((OneRowTable)rows).Entry;
        earlier.SiloName = fixture.Host.Name;
        silo.Membership = new PausingOrleans(new ConfirmedMembership(rows, deaths, fixture.Host), earlier);

        await deaths.StartAsync(TestContext.Current.CancellationToken);
        var (begun, written) = (time.GetTimestamp(), ((OneRowTable)rows).Written.Task);
        await fixture.UntilAsync(() => Task.FromResult(written.IsCompleted), stepMilliseconds: 100);

        Assert.Equal(SiloStatus.Dead, await written);
        Assert.True(time.GetElapsedTime(begun) > TimeSpan.FromSeconds(2), "Orleans, which also tells the others, must get its turn first.");
    }

    /// <summary>Has one active silo, and reports the status that is written for it.</summary>
    public class OneRowTable : DispatchProxy
    {
        public MembershipEntry Entry { get; } = new() { SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1), Status = SiloStatus.Active };

        public TaskCompletionSource<SiloStatus> Written { get; } = new();

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args is [MembershipEntry changed, ..]
            ? Task.FromResult(Written.TrySetResult(changed.Status))
            : Task.FromResult(new MembershipTableData(Tuple.Create(Entry, "1"), new TableVersion(1, "1")));
    }

    /// <summary>Takes every change.</summary>
    public class WillingTable : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Task.FromResult(true);
    }

    /// <summary>Orleans in the pause after many failures: it queues a death, and writes none.</summary>
    private sealed class PausingOrleans(ConfirmedMembership table, MembershipEntry member) : IClusterMembershipService
    {
        public ClusterMembershipSnapshot CurrentSnapshot => new(
            ImmutableDictionary<SiloAddress, ClusterMember>.Empty.Add(member.SiloAddress, new(member.SiloAddress, member.Status, member.SiloName)), new(1));

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public async ValueTask Refresh(MembershipVersion minimumVersion = default, CancellationToken cancellationToken = default) => await table.ReadAll();

        public Task<bool> TryKill(SiloAddress siloAddress) => Task.FromResult(true);
    }
}
