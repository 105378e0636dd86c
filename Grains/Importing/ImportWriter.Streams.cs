using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Import;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Importing;

/// <summary>Adds the streams of a nats-server.</summary>
public sealed partial class ImportWriter
{
    /// <summary>Reads, converts and encrypts the messages of a stream as <see cref="AddStreams"/> does, and writes nothing.</summary>
    public static StreamTally Rehearse(ImportedStream stream, PayloadCipher? cipher, long now, Action<Damage> report)
    {
        // All that can be hidden is, so that the real stream is never larger.
        var filler = new StreamFiller(store: null, group: default, stream, new RecordEncryption(cipher, static _ => true), FoundingIndex, Term);
        filler.Fill(now, report, static _ => { });
        return filler.Tally;
    }

    /// <summary>Adds streams with their messages and consumers, and returns their counts.</summary>
    /// <param name="streams">All streams, since mirrors refer to their origins.</param>
    /// <param name="now">The time in Unix nanoseconds, by which messages and their ids have expired or not.</param>
    /// <param name="report">Takes what cannot be read or stored, and is left out.</param>
    /// <param name="advance">Takes the bytes of the messages that were added since its last call; it may throw to end the import.</param>
    /// <exception cref="SourceException">A stream cannot be created beside the others.</exception>
    public IReadOnlyList<StreamTally> AddStreams(IReadOnlyList<ImportedStream> streams, long now, Action<Damage> report, Action<long> advance)
    {
        Raise(streams.Select(stream => LevelOf(stream.Settings)).Append(FormatLevels.CurrentJetStream).Max());
        Raise(streams.SelectMany(static stream => stream.Consumers).Select(static consumer => FormatLevels.Of(consumer.Settings)).DefaultIfEmpty().Max());
        var encryption = new RecordEncryption(_cipher, part => _metadata.Level >= FormatLevels.Of(part));
        var created = streams.ToDictionary(
            static stream => stream.Settings.Name, stream => (Stream: stream, Group: Create(stream.Settings)), StringComparer.Ordinal);
        var filled = new Dictionary<GroupId, (ChannelStateMachine Machine, ulong Index, ImportedSources Sources)>();
        var tallies = new List<StreamTally>();
        foreach (var (stream, group) in created.Values)
        {
            var filler = new StreamFiller(_store, group, stream, encryption, FoundingIndex, Term);
            filled[group] = (filler.Fill(now, report, advance), filler.Index, filler.Sources);
            tallies.Add(filler.Tally);
        }

        foreach (var (stream, group) in created.Values)
        {
            var (machine, index, sources) = filled[group];
            var copy = new ImportedCopy(stream, machine, _store.OpenLog(group));
            foreach (var source in stream.Settings.Sources.Where(static source => source.IsLocal))
            {
                copy.LinkSource(source, sources.Find(source), FindOrigin(source, stream));
            }

            if (stream.Settings.Mirror is { IsLocal: true } mirror && FindOrigin(mirror, stream) is { } origin)
            {
                copy.LinkMirror(mirror, origin);
            }

            foreach (var consumer in stream.Consumers)
            {
                var countsGivenUp = stream.Source.Description.RequiredLevel is not null;
                var record = consumer.Progress is null
                    ? Begin(consumer.Settings, machine, _store.OpenLog(group))
                    : SavedProgress.Convert(consumer.Progress, consumer.Settings, machine.LastSequence, machine.Holds, countsGivenUp, now);
                if (record.Activity is not null || record.Failed.Any(static failed => failed.Wait is not null))
                {
                    Raise(FormatLevels.ConsumerTimes);
                    SavedProgress.MarkTimes(record, isSaved: true);
                }

                (record.Number, record.DurableName, record.ReservedTo) = (machine.NextNumber, consumer.Settings.Name, record.LastSent);
                machine.Apply(new ChannelCommand { CreateSubscription = record });
            }

            Keep(group, index, machine);
        }

        foreach (var home in created.Values.Where(static one => one.Stream.Home is not null).GroupBy(static one => one.Stream.Home, StringComparer.Ordinal))
        {
            Raise(FormatLevels.Homes);
            var groups = new Home { Groups = { home.Select(static one => one.Group.Value) } };
            _metadata.Apply(new MetadataCommand { PutRow = new PutRow { Key = MetadataStateMachine.HomePrefix + home.Key, Value = groups.ToByteString() } });
        }

        return tallies;

        ImportedOrigin? FindOrigin(StreamSource origin, ImportedStream copy) => created.TryGetValue(origin.KeyBeside(copy.Settings.Name), out var found)
            ? new ImportedOrigin(found.Stream, found.Group, filled[found.Group].Machine, _store.OpenLog(found.Group))
            : null;
    }

    /// <summary>
    /// A consumer whose progress was in memory only. One that asks for the last message gets that of each of its subjects, since these are not known yet.
    /// </summary>
    private static SubscriptionRecord Begin(ConsumerSettings settings, ChannelStateMachine machine, IChannelLog log)
    {
        var isOfNewest = settings is { Start: ConsumerStart.LastPerSubject } or { Start: ConsumerStart.Last, Filters.Length: > 0 };
        var after = Math.Max(machine.FirstSequence - 1, settings.Start switch
        {
            _ when isOfNewest => 0,
            ConsumerStart.New => machine.LastSequence,
            ConsumerStart.Last => Math.Max(1, machine.LastSequence) - 1,
            ConsumerStart.Time => log.TryFindByTime(settings.StartTime, out var found) ? found - 1 : machine.LastSequence,
            _ => Math.Min(settings.StartAfter, ConsumerPlan.MaxPosition),
        });
        return new SubscriptionRecord { LastSent = after, Consumer = ConsumerCodec.ToRecord(settings, isOfNewest ? machine.LastSequence : 0, after) };
    }

    private int LevelOf(StreamSettings stream) => Math.Max(
        stream.IsCounter && _cipher is not null ? FormatLevels.EncryptedCounters : 0,
        stream.Sources.Append(stream.Mirror).Any(static origin => origin is { IsLocal: false }) ? FormatLevels.RemoteOrigins : 0);

    private GroupId Create(StreamSettings stream) =>
        Create(new CreateChannel { Name = StreamChannels.ChannelOf(stream), Replicas = stream.Replicas, Stream = StreamCodec.ToRecord(stream) });
}
