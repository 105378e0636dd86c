using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.RegionMoves;

/// <summary>Runs a <see cref="MoveJob"/> for each stream that this silo leads, and that leaves this cluster or arrives in it.</summary>
public sealed class StreamMoves(
    ReplicaHost host, IGrainFactory grains, IOtherHomes homes, IHostApplicationLifetime application, TimeProvider time, ILogger<StreamMoves> logger)
    : LeaderJobs(host, application)
{
    private readonly MoveServices _services = new(host, grains, homes, new OldHome(host, grains, homes, time), time, logger);

    private protected override IEnumerable<Job> ListJobs() =>
        from stream in Host.Registry.Streams.Moving
        let channel = FindLed(stream)
        where channel is not null
        select new MoveJob(channel, stream, _services);
}
