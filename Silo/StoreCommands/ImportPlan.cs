using Bayou.Grains.Channels;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces;
using Bayou.Import;
using Bayou.Records;

namespace Bayou.Silo.StoreCommands;

/// <summary>The plan of an import, made by reading the whole source once without writing anything.</summary>
internal sealed class ImportPlan
{
    private ImportPlan(SourceStore source, IReadOnlyList<(SourceChannel Channel, ChannelExtent Extent)> channels, IReadOnlyList<Damage> damage)
    {
        Source = source;
        Channels = channels;
        Damage = damage;
    }

    public SourceStore Source { get; }

    public IReadOnlyList<(SourceChannel Channel, ChannelExtent Extent)> Channels { get; }

    /// <summary>Damage that was found.</summary>
    public IReadOnlyList<Damage> Damage { get; }

    /// <param name="open">Opens the source; takes a callback for damage.</param>
    /// <param name="target">The options of the server that is to run on the result.</param>
    /// <param name="now">The time against which age limits are applied.</param>
    /// <exception cref="SourceException">The source cannot be read at all.</exception>
    public static ImportPlan Make(Func<Action<Damage>, SourceStore> open, StreamingOptions target, DateTimeOffset now)
    {
        var damage = new List<Damage>();
        var store = open(damage.Add);
        var channels = store.Channels
            .Select(channel => (
                channel,
                ChannelExtent.Measure(channel, ChannelLimitsResolver.Resolve(target, channel.Name), UnixTime.ToNanoseconds(now), damage.Add)))
            .ToList();
        return new ImportPlan(store, channels, damage);
    }
}
