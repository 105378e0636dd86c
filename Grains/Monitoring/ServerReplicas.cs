using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Replication;

namespace Bayou.Grains.Monitoring;

/// <summary>Reads this silo's replicas as streams.</summary>
internal sealed class ServerReplicas : IServerReplicas
{
    private readonly ReplicaHost _host;
    private readonly Func<SiloDeliveries> _deliveries;
    private readonly StreamingOptions _options;
    private volatile bool _hasCaughtUp;

    /// <param name="host">Has the replicas.</param>
    /// <param name="deliveries">Asked late, since the deliveries are built on the protocols that use this class.</param>
    /// <param name="options">Has the limits of channels.</param>
    public ServerReplicas(ReplicaHost host, Func<SiloDeliveries> deliveries, StreamingOptions options)
    {
        (_host, _deliveries, _options) = (host, deliveries, options);
        host.MetadataLed += () => Led?.Invoke(null);
        host.ChannelLed += channel =>
        {
            if (channel.Stream is { } stream)
            {
                Led?.Invoke(stream);
            }
        };
    }

    public event Action<StreamSettings?>? Led;

    public string Name => _host.Services.Peers.Current.OwnName;

    public bool IsShortOfSpace => _host.Services.Store.IsShortOfSpace;

    public long? FreeBytes => _host.Services.Store.Files?.FreeBytes;

    public bool HasCurrentMetadata => _host.IsFormed && _host.Metadata.IsCurrent;

    public bool HasCaughtUp => _hasCaughtUp = _hasCaughtUp
        || (HasCurrentMetadata && _host.Services.Lagging.HasHeardAll(_host.Services.Now)
            && FindTroubles().All(static one => one.Trouble is not (ReplicaTrouble.Behind or ReplicaTrouble.NoRoom)));

    public async Task<IReadOnlyList<StreamReplica>> ListAsync() =>
        [.. (await Task.WhenAll(_host.Channels.Select(ReadAsync))).OrderBy(static replica => replica.Stream.Name, StringComparer.Ordinal)];

    public async Task<StreamStats?[]> InspectAsync(IReadOnlyList<StreamSettings> streams)
    {
        var barrier = _host.Metadata.PassBarrierAsync();
        await barrier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var stats = new StreamStats?[streams.Count];
        if (barrier.IsCompletedSuccessfully)
        {
            // A server alone leads every stream as soon as it is asked.
            var isAlone = _host.Services.Peers.Current.Silos.Count == 1;
            var led = streams.Select((stream, place) => (Channel: _host.FindChannel(new ChannelName(stream.Channel))!, Place: place))
                .Where(stream => stream.Channel is { } channel && (isAlone || channel.IsLeading) && !_host.Registry.IsAbsent(channel.Name));
            await Task.WhenAll(led.GroupBy(static stream => stream.Channel.Replica.Worker).Select(async turn =>
            {
                var found = await InspectOnOneWorkerAsync([.. turn.Select(static stream => stream.Channel)]);
                foreach (var (stream, one) in turn.Zip(found))
                {
                    stats[stream.Place] = one;
                }
            }));
        }

        return stats;
    }

    public IReadOnlyList<(StreamSettings Stream, ReplicaTrouble Trouble)> FindTroubles() =>
    [
        .. from channel in _host.Registry.Placements
           let trouble = TroubleOf(channel.Key, channel.Value)
           where trouble is not null
           select (StreamOf(channel.Key, channel.Value), trouble.Value),
    ];

    public async Task<GroupStats?> DescribeAsync(string? channel) =>
        channel is null ? _host.IsFormed ? await _host.DescribeMetadataAsync() : null
        : _host.FindChannel(new ChannelName(channel)) is { } found ? await _host.DescribeAsync(found)
        : null;

    public async Task<IReadOnlyList<string>> ListConsumersAsync(string channel) => _host.FindChannel(new ChannelName(channel)) is { } found
        ? await found.QueryStatsAsync(static machine => machine.Consumers.Select(static consumer => consumer.DurableName).ToList())
        : [];

    private async Task<StreamStats?[]> InspectOnOneWorkerAsync(ChannelReplica[] channels)
    {
        var settled = await StreamInspection.ReadSettledAsync(_host, _deliveries(), channels);
        return await Task.WhenAll(settled.Zip(channels, async (stats, channel) => stats ?? await WakeAndInspectAsync(channel)));
    }

    private async Task<StreamStats?> WakeAndInspectAsync(ChannelReplica channel)
    {
        try
        {
            await channel.RequireLeadingAsync(underLease: true);
            return await StreamInspection.ReadAsync(_host, _deliveries(), channel, new StreamQuestion());
        }
        catch (ReplicaUnavailableException)
        {
            // The leadership has moved, and the stream's grain follows it.
            return null;
        }
    }

    private Task<StreamReplica> ReadAsync(ChannelReplica channel) => channel.QueryStatsAsync(machine => new StreamReplica(
        StreamOf(channel),
        new StreamStats
        {
            Messages = machine.ReadableCount,
            Bytes = machine.Bytes,
            FirstSequence = machine.FirstSequence,
            LastSequence = machine.LastSequence,
            LastTimestamp = machine.NewestTimestamp,
            ConsumerCount = machine.LastingConsumerCount + _deliveries().CountVolatileConsumers(channel.Group),
        },
        channel.IsLeading));

    private ReplicaTrouble? TroubleOf(ChannelName name, ChannelPlacement placement)
    {
        var isKept = placement.IsKeptOn(_host.Services.Peers.Current.Own);
        var channel = _host.FindChannel(placement.Group);
        return channel?.Replica switch
        {
            null => isKept ? ReplicaTrouble.Behind : null,
            { IsStopped: true } or { IsGroupStopped: true } => ReplicaTrouble.Stopped,
            { IsRetired: true } => isKept ? ReplicaTrouble.Damaged : null,
            { ReachesMajority: false } when _host.Registry.IsAbsent(name) => ReplicaTrouble.NoQuorum,
            { IsDamaged: true } => ReplicaTrouble.Damaged,
            _ when isKept && channel.Room.AwaitsRoom => ReplicaTrouble.NoRoom,
            { IsCurrent: false } when isKept => ReplicaTrouble.Behind,

            // Without a majority no wait helps. And once the server is ready, the answer of one that comes later only shows entries that are on their way.
            { IsBehind: true } replica when isKept && (replica.KnownLeader is null ? replica.ReachesMajority : !_hasCaughtUp) => ReplicaTrouble.Behind,
            _ => null,
        };
    }

    private StreamSettings StreamOf(ChannelReplica channel) => StreamOf(channel.Name, _host.Registry.PlacementOf(channel.Group));

    private StreamSettings StreamOf(ChannelName name, ChannelPlacement? placement) =>
        placement?.Stream ?? StreamChannels.Of(name.Value, ChannelLimitsResolver.Resolve(_options, name.Value), placement?.Replicas.Count ?? 1, version: 0);
}
