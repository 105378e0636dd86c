using System.Reflection;
using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Placement;
using Bayou.Unit.Grains.Replicas;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

public sealed class SilentServerTests
{
    /// <summary>The server still counts as alive when its removal is asked for, and as dead when the answers are in. A slow machine only adds time.</summary>
    [Fact]
    public async Task ServerThatFallsSilentDuringItsRemoval_KeepsItsOnlyCopy_ForTwoSeconds()
    {
        await using var cluster = await MemoryCluster.StartAsync(3);
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["S"], Replicas = 1 };
        await MemoryCluster.InsistAsync(async () => (await cluster.Servers.First().Host.CreateStreamAsync(stream)).Error is null);
        await MemoryCluster.UntilAsync(() => cluster.Servers.Any(static server => server["S"] is not null));
        var holder = cluster.Servers.Single(static server => server["S"] is not null);
        var (host, group, silo) = (cluster.Servers.First(server => server != holder).Host, holder["S"].Group, holder.Host.Life.Silo);
        await MemoryCluster.UntilAsync(() => host.Registry.PlacementOf(group) is not null && host.Services.Liveness.IsAlive(silo));
        var grains = Proxy.Of<IGrainFactory>((_, key) => Proxy.Of<ISiloGrain>((method, _) =>
            method == nameof(ISiloGrain.DescribeReplicasAsync) ? DescribeAsync((string)key[0]!) : throw new NotSupportedException()));
        var administration = new ClusterAdministration(
            host, new ReplicaReader(host), new SiloCalls(host, grains, new FakeTimeProvider(), NullLogger<SiloCalls>.Instance),
            new SiloDirectory(new CurrentSilo()), NullLogger<ClusterAdministration>.Instance);

        // Neither an election nor a first call may use up the two seconds.
        await MemoryCluster.InsistAsync(async () =>
        {
            holder.Host.Metadata.HandOver();
            return await administration.RemoveAsync(holder.Name, dryRun: true) is { Outcome: AdminOutcome.Done } && !holder.Host.Metadata.IsLeading;
        });

        var now = host.Services.Now;
        var heardAt = now - host.Services.Liveness.SilenceOf(silo, now)!.Value.Ticks;
        var ending = Task.Run(() => cluster.EndAsync(isKilled: true, holder), TestContext.Current.CancellationToken);
        await MemoryCluster.UntilAsync(() => !cluster.Servers.Contains(holder));
        await MemoryCluster.InsistAsync(async () =>
        {
            await administration.RemoveAsync(holder.Name, dryRun: false);
            return host.Registry.PlacementOf(group) is null;
        });
        var silence = new TimeSpan(host.Services.Now - heardAt);
        await ending;
        Assert.InRange(silence, TimeSpan.FromSeconds(2), TimeSpan.MaxValue);

        async Task<IReadOnlyList<ReplicaStats>> DescribeAsync(string name)
        {
            await MemoryCluster.UntilAsync(() => cluster.Servers.Contains(holder) || !host.Services.Liveness.IsAlive(silo));
            return await new ReplicaReader(cluster.Servers.Single(server => server.Name == name).Host).ReadAsync();
        }
    }

    [Fact]
    public async Task ServerThatTellsItsReplicasButNotItsTroubles_HasNotAnswered()
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        var (host, other) = (cluster.Servers.First().Host, cluster.Servers.Last());
        await MemoryCluster.UntilAsync(() => host.Services.Liveness.IsAlive(other.Host.Life.Silo));
        var grains = Proxy.Of<IGrainFactory>((_, _) => Proxy.Of<ISiloGrain>((method, _) =>
            method == nameof(ISiloGrain.DescribeReplicasAsync) ? new ReplicaReader(other.Host).ReadAsync() : throw new TimeoutException()));
        var administration = new ClusterAdministration(
            host, new ReplicaReader(host), new SiloCalls(host, grains, new FakeTimeProvider(), NullLogger<SiloCalls>.Instance),
            new SiloDirectory(new CurrentSilo()), NullLogger<ClusterAdministration>.Instance);
        Assert.Equal([other.Name], (await administration.DescribeAsync(withDisks: false)).Unanswered);
    }

    /// <summary>The first change waits for a server's answer, as that of an interrupted command may. A dry run takes no turn, and so sets the pace.</summary>
    [Theory, InlineData("remove"), InlineData("drain")]
    public async Task Add_DoesNotOvertakeAChangeThatWaitsForAnAnswer(string first)
    {
        await using var cluster = await MemoryCluster.StartAsync(2);
        var (host, other) = (cluster.Servers.First().Host, cluster.Servers.Last());
        await MemoryCluster.UntilAsync(() => host.Services.Liveness.IsAlive(other.Host.Life.Silo));
        var (asked, answered) = (NewSignal(), NewSignal());
        var grains = Proxy.Of<IGrainFactory>((_, _) => Proxy.Of<ISiloGrain>((method, _) =>
            method == nameof(ISiloGrain.DescribeReplicasAsync) ? DescribeAsync() : new ReplicaReader(other.Host).DescribeServerAsync(withDisk: false)));
        var administration = new ClusterAdministration(
            host, new ReplicaReader(host), new SiloCalls(host, grains, new FakeTimeProvider(), NullLogger<SiloCalls>.Instance),
            new SiloDirectory(new CurrentSilo()), NullLogger<ClusterAdministration>.Instance);

        var changing = Task.CompletedTask;
        await MemoryCluster.InsistAsync(async () =>
        {
            changing = first == "remove" ? administration.RemoveAsync(other.Name, dryRun: false) : administration.DrainAsync(other.Name, dryRun: false);
            return await Task.WhenAny(asked.Task, changing) == asked.Task;
        });
        var adding = administration.AddAsync(other.Name, dryRun: false);
        for (var i = 0; i < 3; i++)
        {
            await administration.AddAsync(other.Name, dryRun: true);
        }

        var hasOvertaken = adding.IsCompleted && !changing.IsCompleted;
        answered.SetResult();
        await Task.WhenAll(changing, adding);
        Assert.False(hasOvertaken);

        static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

        async Task<IReadOnlyList<ReplicaStats>> DescribeAsync()
        {
            await (asked.TrySetResult() ? answered.Task : Task.CompletedTask);
            return await new ReplicaReader(other.Host).ReadAsync();
        }
    }

    public class Proxy : DispatchProxy
    {
        private Func<string, object?[], object> _answer = null!;

        internal static T Of<T>(Func<string, object?[], object> answer)
            where T : class
        {
            var proxy = Create<T, Proxy>();
            ((Proxy)(object)proxy)._answer = answer;
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(targetMethod!.Name, args!);
    }
}
