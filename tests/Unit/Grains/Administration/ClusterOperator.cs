using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Unit.Grains.Replicas;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Bayou.Unit.Grains.Administration.SilentServerTests;

namespace Bayou.Unit.Grains.Administration;

/// <summary>The steps of an operator on a <see cref="MemoryCluster"/>.</summary>
internal static class ClusterOperator
{
    public static MemoryCluster.Server Named(this MemoryCluster cluster, string name) => cluster.Servers.Single(server => server.Name == name);

    public static ClusterAdministration AdministrationAt(this MemoryCluster cluster, string name)
    {
        var host = cluster.Named(name).Host;
        return new ClusterAdministration(
            host, new ReplicaReader(host), cluster.CallsAt(name), new SiloDirectory(new CurrentSilo()), NullLogger<ClusterAdministration>.Instance);
    }

    public static StreamsGrain StreamsAt(this MemoryCluster cluster, string name) => new(
        cluster.Named(name).Host, null!, new StreamingOptions(), TimeProvider.System, null!, null!, cluster.CallsAt(name), NullLogger<StreamsGrain>.Instance);

    public static SiloCalls CallsAt(this MemoryCluster cluster, string name)
    {
        var grains = Proxy.Of<IGrainFactory>((_, key) => Proxy.Of<ISiloGrain>((method, arguments) =>
        {
            var host = cluster.Named((string)key[0]!).Host;
            var reader = new ReplicaReader(host);
            return method switch
            {
                nameof(ISiloGrain.TransferAsync) => host.TransferAsync(new GroupId((ulong)arguments[0]!), new SiloNumber((ulong)arguments[1]!)),
                nameof(ISiloGrain.DescribeReplicasAsync) => (Task)reader.ReadAsync(),
                nameof(ISiloGrain.TellTagsAsync) => TellTagsAsync(host),
                _ => reader.DescribeServerAsync(withDisk: false),
            };
        }));
        return new SiloCalls(cluster.Named(name).Host, grains, TimeProvider.System, NullLogger<SiloCalls>.Instance);
    }

    /// <summary>Asks for a removal until the cluster can decide on it, and no server hears the one that has ended.</summary>
    public static async Task<AdminResult> RemoveAsync(this MemoryCluster cluster, string node, string at, bool dryRun = false)
    {
        AdminResult result = null!;
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => server.Host.AbsentPeers.Contains(node) != cluster.Runs(node)));
        await MemoryCluster.InsistAsync(async () =>
            (result = await cluster.AdministrationAt(at).RemoveAsync(node, dryRun)).Outcome != AdminOutcome.Unavailable);
        return result;
    }

    /// <summary>Creates a stream, and returns the servers that have it.</summary>
    public static async Task<List<string>> PlaceAsync(this MemoryCluster cluster, string stream, int replicas)
    {
        var host = cluster.Servers.First().Host;
        await MemoryCluster.InsistAsync(async () =>
            await host.CreateStreamAsync(Settings(stream, replicas)) is { Error: null, StreamOutcome: StreamOutcome.Done });
        await MemoryCluster.UntilAsync(() => cluster.Servers.All(server => server.PlacementOf(stream) is not null));
        return [.. cluster.Servers.First().PlacementOf(stream)!.Replicas.Select(replica => host.Registry.NameOf(new ReplicaId(replica).Silo))];
    }

    public static StreamSettings Settings(string stream, int replicas) =>
        new() { Name = stream, Channel = $"*{stream}", Subjects = [stream], Replicas = replicas };

    public static ChannelPlacement? PlacementOf(this MemoryCluster.Server server, string stream) =>
        server.Host.Registry.PlacementOf(new ChannelName($"*{stream}"));

    /// <summary>Stores a message in a stream that not all servers have, and returns its sequence. A try whose answer is lost may have stored one too.</summary>
    public static async Task<ulong> StoreAsync(this MemoryCluster cluster, string stream)
    {
        var sequence = 0UL;
        await MemoryCluster.InsistAsync(async () =>
        {
            foreach (var server in cluster.Servers.Where(server => server[stream] is not null))
            {
                if (await MemoryCluster.SendAsync(server[stream]) is { Error: null, FirstSequence: > 0 } stored)
                {
                    sequence = stored.FirstSequence;
                    return true;
                }
            }

            return false;
        });
        return sequence;
    }

    public static Task RaiseAsync(this MemoryCluster cluster, int level) => MemoryCluster.InsistAsync(async () =>
        await cluster.Servers.First().Host.RequireLevelAsync(level) is null && cluster.Servers.All(server => server.Host.Level >= level));

    public static async Task WarnsAsync(this MemoryCluster cluster, params string[] pieces)
    {
        await MemoryCluster.UntilAsync(() => cluster.Warnings.Any(warning => pieces.All(piece => warning.Contains(piece, StringComparison.Ordinal))));
        Assert.Empty(cluster.Failures);
    }

    private static async Task<bool> TellTagsAsync(ReplicaHost host)
    {
        await host.TellTagsAsync();
        return true;
    }

    private static bool Runs(this MemoryCluster cluster, string name) => cluster.Servers.Any(server => server.Name == name);
}
