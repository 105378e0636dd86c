using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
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
        var filled = new Dictionary<GroupId, (ChannelStateMachine Machine, ulong Index)>();
        var tallies = new List<StreamTally>();
        foreach (var (stream, group) in created.Values)
        {
            var filler = new StreamFiller(_store, group, stream, encryption, FoundingIndex, Term);
            filled[group] = (filler.Fill(now, report, advance), filler.Index);
            tallies.Add(filler.Tally);
        }

        foreach (var (stream, group) in created.Values)
        {
            var (machine, index) = filled[group];
            foreach (var source in stream.Settings.Sources.Where(static source => source is { IsLocal: true, Consumer: "" }))
            {
                if (created.TryGetValue(source.KeyBeside(stream.Settings.Name), out var copied))
                {
                    var floors = copied.Stream.SourceFloors?[ImportedStream.CopierKey(stream.Source.Name, source.Filters)] ?? [];
                    Place(source, machine, floors.Cast<ulong?>().Min(), _store.OpenLog(copied.Group), filled[copied.Group].Machine.LastSequence);
                }
            }

            // A mirror that does not know its origin compares times with it, and those of the sequences that a filter has passed over are not the origin's.
            if (stream.Settings.Mirror is { IsLocal: true } mirror && created.TryGetValue(mirror.KeyBeside(stream.Settings.Name), out var origin)
                && machine.LastSequence > 0 && origin.Stream.Source.Messages?.LastSequence >= machine.LastSequence)
            {
                var marks = new CopyMarks(new StreamIncarnation(origin.Group.Value, origin.Stream.Settings.Created), machine.LastSequence, From: 0);
                machine.Apply(new ChannelCommand { Remove = new Remove { Remains = new Remains { Sources = { marks.ToRecords(OriginGroups.MirrorKey) } } } });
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
    }

    /// <summary>
    /// Gives a source the position that its messages do not show. nats-server reads a work queue or an interest stream through a consumer, whose
    /// <paramref name="floor"/> knows better than the time.
    /// </summary>
    private static void Place(StreamSource source, ChannelStateMachine machine, ulong? floor, IChannelLog origin, ulong last)
    {
        var after = floor is { } acknowledged ? Math.Min(acknowledged, last)
            : !GoesOnByTime(source, machine) ? 0
            : origin.TryFindByTime(machine.LastTimestamp, out var next) ? next - 1
            : last;
        if (after >= source.StartSequence && after > Math.Max(machine.Sources.GetValueOrDefault(source.Key), machine.Sources.GetValueOrDefault(source.Name)))
        {
            var position = new SourcePosition { Source = source.Key, Sequence = after };
            machine.Apply(new ChannelCommand { Remove = new Remove { Remains = new Remains { Sources = { position } } } });
        }
    }

    /// <summary>Whether no message is left that shows the position of a source, so that nats-server would go on at the stream's last time.</summary>
    private static bool GoesOnByTime(StreamSource source, ChannelStateMachine machine) => source.StartSequence == 0
        && !machine.Sources.ContainsKey(source.Key) && !machine.Sources.ContainsKey(source.Name)
        && machine.LastTimestamp > source.StartTime && (machine.FirstSequence > 1 || source.StartTime > 0);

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
