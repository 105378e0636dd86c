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

    /// <summary>The channels that count more here than their <c>max_bytes</c>, each with a limit that is enough.</summary>
    public IReadOnlyList<(string Channel, ulong NeededBytes)> Overfilled { get; private init; } = [];

    /// <param name="open">Opens the source; takes a callback for damage.</param>
    /// <param name="target">The options of the server that is to run on the result.</param>
    /// <param name="now">The time against which age limits are applied.</param>
    /// <exception cref="SourceException">The source cannot be read at all.</exception>
    public static ImportPlan Make(Func<Action<Damage>, SourceStore> open, StreamingOptions target, DateTimeOffset now)
    {
        var damage = new List<Damage>();
        var store = open(damage.Add);
        List<(SourceChannel, ChannelExtent)> channels = [];
        List<(string, ulong)> overfilled = [];
        foreach (var channel in store.Channels)
        {
            var limits = ChannelLimitsResolver.Resolve(target, channel.Name);
            var extent = Measure(channel, limits, damage.Add);
            channels.Add((channel, extent));

            // A channel keeps its last message, whatever its size.
            if (extent.FirstSequence < extent.LastSequence && limits.AreExceededBy(messages: 0, extent.Bytes))
            {
                // A higher limit brings back dropped messages that are still in the files, so it has to hold those too.
                overfilled.Add((channel.Name, Measure(channel, limits with { MaxBytes = 0 }, static _ => { }).Bytes));
            }
        }

        return new ImportPlan(store, channels, damage) { Overfilled = overfilled };

        ChannelExtent Measure(SourceChannel channel, ChannelLimits limits, Action<Damage> report) =>
            ChannelExtent.Measure(channel, limits, UnixTime.ToNanoseconds(now), report, isEncrypting: target.EncryptionKey.Length > 0);
    }
}
