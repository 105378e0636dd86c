using System.Text.Json;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Channels;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Sessions;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Import;
using Bayou.Import.Wire;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage.Disk;
using Bayou.Unit.Import;
using Bayou.Unit.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Importing;

/// <summary>The store that an import writes, as the next start opens it.</summary>
public sealed class ImportWriterTests : IDisposable
{
    private const long Hour = 3_600_000_000_000;

    private readonly StoreFiles _files = new();
    private readonly MemoryDisk _disk = new();

    public void Dispose()
    {
        _files.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void Messages_KeepTheirSequencesTimesAndData_AndGapsAreSkipped()
    {
        _files.WriteSlice("foo", 1, new StoreBytes()
            .AddMessage(41, [41], timestamp: 5000, reply: "r")
            .AddMessage(42, [42], timestamp: 5000)
            .AddMessage(45, [], timestamp: 4000));
        Import();
        using var store = StoreFixture.Open(_disk);
        var batches = StoreFixture.ReadAll(store.OpenLog(new GroupId(1)), from: 1);
        var records = batches.SelectMany(batch => Walk(batch)).ToList();
        Assert.Equal(
            [(41UL, 5000L, false, "r", "29"), (42, 5000, false, "", "2A"), (43, 5000, true, "", ""), (44, 5000, true, "", ""), (45, 4000, false, "", "")],
            records);
        Assert.Equal([4, 1], batches.Select(batch => batch.Count));
        var machine = MachineOf(store, 1);
        Assert.Equal((41UL, 45UL, 4000L), (machine.FirstSequence, machine.LastSequence, machine.LastTimestamp));
        Assert.Equal((ulong)batches.Sum(batch => batch.AccountedBytes), machine.Bytes);
    }

    [Fact]
    public void MessageThatIsLostAfterTheFirstReading_EndsTheImport()
    {
        _files.WriteSlice("foo", 1, new StoreBytes().AddMessage(1, [1], timestamp: 1).AddMessage(3, [3], timestamp: 1));
        Assert.Throws<SourceException>(() => Import(measured: static extent => extent with { MessageCount = 3, MissingCount = 0 }));
    }

    [Fact]
    public void ReplySubjectThatNoRecordHolds_IsNamedInTheExtent()
    {
        _files.WriteSlice("foo", 1, new StoreBytes()
            .AddMessage(1, [1], timestamp: 1, reply: new string('r', NewRecord.MaxNameBytes))
            .AddMessage(2, [2], timestamp: 1, reply: new string('r', NewRecord.MaxNameBytes + 1)));
        Assert.Equal([2UL], Assert.Single(Import()).LostReplies);
    }

    [Theory]
    [InlineData(2, 0, 0, 9)]
    [InlineData(0, 1, 0, 10)]
    [InlineData(0, 0, 3, 8)]
    [InlineData(0, 0, 0, 1)]
    public void Limits_TakeTheOldestMessages(int messages, int bytes, int hours, ulong first)
    {
        var slice = new StoreBytes();
        for (var sequence = 1UL; sequence <= 10; sequence++)
        {
            slice.AddMessage(sequence, [1], timestamp: (long)sequence * Hour);
        }

        _files.WriteSlice("foo", 1, slice);
        Import(new ChannelLimits { MaxMessages = messages, MaxBytes = bytes, MaxAge = TimeSpan.FromHours(hours) }, now: 11 * Hour);
        using var store = StoreFixture.Open(_disk);
        Assert.Equal((first, 10UL), (MachineOf(store, 1).FirstSequence, MachineOf(store, 1).LastSequence));
    }

    [Fact]
    public void ChannelWhoseMessagesAreAllTooOld_IsEmptyAndGoesOnCounting()
    {
        _files.WriteSlice("foo", 1, new StoreBytes().AddMessage(1, [], timestamp: 1).AddMessage(2, [], timestamp: 2));
        Import(new ChannelLimits { MaxAge = TimeSpan.FromHours(1) }, now: 2 * Hour);
        using var store = StoreFixture.Open(_disk);
        Assert.Equal((3UL, 2UL, 0UL), (MachineOf(store, 1).FirstSequence, MachineOf(store, 1).LastSequence, MachineOf(store, 1).Bytes));
    }

    [Fact]
    public void ChannelWithoutFiles_GoesOnBehindWhatItsDurablesWereSent()
    {
        _files.Write("foo/subs.dat", new StoreBytes()
            .Add(new SubState { Id = 1, ClientId = "a", DurableName = "d", IsDurable = true, LastSent = 25, IsClosed = true }, type: 1).ToArray());
        Import();
        using var store = StoreFixture.Open(_disk);
        Assert.Equal((26UL, 25UL), (MachineOf(store, 1).FirstSequence, MachineOf(store, 1).LastSequence));
        Assert.Equal(25UL, Assert.Single(MachineOf(store, 1).Subscriptions).LastSent);
    }

    /// <summary>A position beyond the last message, as damage leaves it, would skip later messages.</summary>
    [Fact]
    public void Positions_StayWithinTheChannel()
    {
        _files.WriteSlice("foo", 1, new StoreBytes().AddMessage(3, []).AddMessage(4, []));
        _files.Write("foo/subs.dat", new StoreBytes()
            .Add(new SubState { Id = 1, ClientId = "a", DurableName = "d", IsDurable = true, LastSent = 6 }, type: 1)
            .Add(new SubStateUpdate { Id = 1, Sequence = 2 }, type: 5)
            .Add(new SubStateUpdate { Id = 1, Sequence = 4 }, type: 5)
            .Add(new SubStateUpdate { Id = 1, Sequence = 5 }, type: 5)
            .ToArray());
        Import();
        using var store = StoreFixture.Open(_disk);
        var subscription = Assert.Single(MachineOf(store, 1).Subscriptions);
        Assert.Equal(4UL, subscription.LastSent);
        var pending = Assert.Single(subscription.Pending.Ranges);
        Assert.Equal((4UL, 4UL), (pending.First, pending.Last));
    }

    [Fact]
    public void Sessions_AreFoundByClientAndByConnId_AndKnowTheirAckInboxes()
    {
        _files.WriteClients("alpha");
        _files.Write("foo/subs.dat", new StoreBytes()
            .Add(new SubState { Id = 1, ClientId = "alpha", Inbox = "in", AckInbox = "old.ack", MaxInFlight = 7, AckWaitSeconds = 30 }, type: 1).ToArray());
        Import();
        using var store = StoreFixture.Open(_disk);
        var metadata = new MetadataStateMachine();
        metadata.Restore(StateOf(store, GroupId.Metadata));
        Assert.Equal("sample", metadata.StreamingId);
        var session = JsonSerializer.Deserialize<SessionState>(metadata.Rows["session/client/alpha"].Value.Span)!;
        Assert.True(session.IsOpen);
        Assert.Equal(("hb.alpha", 77UL), (session.HeartbeatInbox, session.Epoch));
        Assert.Equal("foo", Assert.Single(session.Channels));
        var connId = Assert.Single(metadata.Rows, row => row.Key.StartsWith("connid/", StringComparison.Ordinal));
        Assert.Equal("connid/connid/" + session.ConnIdHex, connId.Key);

        var subscription = Assert.Single(MachineOf(store, 1).Subscriptions);
        var member = Assert.Single(subscription.Members);
        Assert.Equal(("in", 7, 77UL), (member.Inbox, member.MaxInFlight, member.Session.Value));
        Assert.Equal(member.AckInboxOf(new GroupId(1), subscription.Number).ToString(), session.AckInboxes["old.ack"]);
    }

    [Fact]
    public void NamesThatDifferInCaseOnly_AreRefused()
    {
        _files.WriteSlice("foo", 1, new StoreBytes().AddMessage(1, []));
        _files.WriteSlice("FOO", 1, new StoreBytes().AddMessage(1, []));
        Assert.Contains("FOO", Assert.Throws<SourceException>(() => Import()).Message, StringComparison.Ordinal);
    }

    /// <summary>Message 2 came from A and is gone, as are all from C. Message 3 is newer than the file, and comes from a new stream B.</summary>
    [Fact]
    public void Sources_GoOnWhereTheirFileSays_UnlessANewerMessageShowsIt()
    {
        const string Source = "Nats-Stream-Source:";
        byte[] block = [.. NatsFiles.Stored(1, 1, header: $"{Source} A 4 > > a x"), .. NatsFiles.Stored(1, 3, header: $"{Source} B 2 > > a x")];
        byte[] saved = [1, .. BitConverter.GetBytes(3L), .. BitConverter.GetBytes(3L), 5, .. "A > >"u8, 5, 0, 5, .. "B > >"u8, 9, 0, 5, .. "C > >"u8, 7, 0];
        var files = new NatsFiles().WithStream(""","sources":[{"name":"A"},{"name":"B"},{"name":"C"}]""").With("msgs/1.blk", block).With("sources.db", saved);
        var positions = TakeOver(files).Sources.Where(static source => !CopyMarks.IsMark(source.Key));
        Assert.Equal(["A > > 5", "B > > 2", "C > > 7"], positions.Select(static source => $"{source.Key} {source.Value}").Order());
    }

    /// <summary>The origin is older than the copy and has enough messages, so only the identity can tell.</summary>
    [Theory]
    [InlineData("", null, false)]
    [InlineData(" same", null, false)]
    [InlineData(" other", null, true)]
    [InlineData(" other", "same", false)]
    [InlineData(" same", "other", true)]
    public void Source_BeginsAgain_IfItHasNotedAnotherIdentityThanItsOriginHas(string inHeader, string? inFile, bool isLost)
    {
        var files = new NatsFiles().WithStream(created: "1970-01-01T00:00:00Z").With("msgs/1.blk", NatsFiles.BlockOf(1, 1, 2, 3));
        var origin = files.Open().ReadStreams().Single();
        files = new NatsFiles().WithStream(""","sources":[{"name":"A"}]""")
            .With("msgs/1.blk", NatsFiles.Stored(1, 1, header: $"Nats-Stream-Source: A 3 > > a{inHeader}"));
        if (inFile is not null)
        {
            byte[] identity = [(byte)inFile.Length, .. System.Text.Encoding.ASCII.GetBytes(inFile)];
            files.With("sources.db", [1, .. BitConverter.GetBytes(1L), .. BitConverter.GetBytes(3L), 5, .. "A > >"u8, 2, .. identity]);
        }

        var settings = ImportedSettings.Of(origin, static _ => { }) with { Name = "A" };
        var marks = CopyMarks.Read(TakeOver(files, new ImportedStream(origin, settings, []) { Identity = "same" }).Sources, "A > >");

        Assert.Equal(isLost ? OriginGroups.Lost : new StreamIncarnation(2, 0), marks.Origin);

        // The file is newer than the message, whose higher position must not count.
        Assert.Equal(inFile == "same" ? 2UL : 0, marks.From);
    }

    [Fact]
    public void Identity_IsThatOfNatsServer_WhichCountsEveryNanosecond() => Assert.Equal(
        "eg2Jm4Kl", ImportedSettings.IdentityOf(new NatsFiles().WithStream(created: "2027-01-05T19:06:29.545847424Z").Open().ReadStreams().Single()));

    /// <summary>
    /// Only the first of three jobs is pending, and the second is counted. The others may be unfinished: a reset, a wider filter and a purge of nats-server 2.9
    /// all leave such jobs behind the position. From 2.11 on, a counted job was given up, whatever the limit is today.
    /// </summary>
    [Theory]
    [InlineData("", false)]
    [InlineData(""","metadata":{"_nats.req.level":"0"}""", true)]
    public void JobsThatAreNotPending_DoNotCountAsAcknowledged(string metadata, bool isGivenUp)
    {
        var files = new NatsFiles().WithStream(""","retention":"workqueue" """ + metadata).With("msgs/1.blk", NatsFiles.BlockOf(1, 1, 2, 3))
            .With("obs/c/meta.inf", """{"durable_name":"c","ack_policy":"explicit","max_deliver":10}"""u8.ToArray())
            .With("obs/c/o.dat", [22, 2, 0, 0, 3, 3, 1, 0, 1, 1, 0, 1, 2, 1]);

        var consumer = Assert.Single(TakeOver(files).Consumers);

        Assert.Equal(3UL, consumer.Consumer!.PassedTo);
        Assert.Equal((isGivenUp, isGivenUp ? 10U : 0), (consumer.Pending.Contains(2), consumer.Failed.GetValueOrDefault(2UL)));
    }

    private static List<(ulong, long, bool, string, string)> Walk(RecordBatch batch)
    {
        var records = new List<(ulong, long, bool, string, string)>();
        foreach (var record in batch)
        {
            records.Add(
                (record.Sequence, record.Timestamp, record.IsSkipped, System.Text.Encoding.UTF8.GetString(record.ReplyTo),
                    Convert.ToHexString(record.Payload)));
        }

        return records;
    }

    private static ChannelStateMachine MachineOf(Bayou.Storage.SiloStore store, ulong group) => ChannelStateMachine.Restore(StateOf(store, new GroupId(group)));

    private static ReadOnlySpan<byte> StateOf(Bayou.Storage.SiloStore store, GroupId group)
    {
        var recovered = store.Groups.Single(candidate => candidate.Group == group);
        Assert.Empty(recovered.Entries);
        Assert.Null(recovered.Fault);
        return new ReplicaPosition().Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _).Span;
    }

    private ChannelStateMachine TakeOver(NatsFiles files, params ImportedStream[] others)
    {
        var stream = files.Open().ReadStreams().Single();
        var settings = ImportedSettings.Of(stream, static _ => { });
        var consumers = stream.Consumers.Select(consumer => new ImportedConsumer(ImportedSettings.Of(consumer, settings)!, consumer.Progress)).ToList();
        using (var empty = StoreFixture.Open(_disk))
        {
            var writer = new ImportWriter(empty, ClusterSettings.Alone, 1, new SessionEpoch(77), static () => 1, static (_, _) => default);
            writer.AddStreams([new ImportedStream(stream, settings, consumers), .. others], now: 0, files.Damage.Add, static _ => { });
            writer.Complete();
        }

        Assert.Empty(files.Damage);
        using var store = StoreFixture.Open(_disk);
        return MachineOf(store, 1);
    }

    private List<ChannelExtent> Import(ChannelLimits? limits = null, long now = 0, Func<ChannelExtent, ChannelExtent>? measured = null)
    {
        var source = _files.Open();
        using var store = StoreFixture.Open(_disk);
        var secret = 0UL;
        var writer = new ImportWriter(
            store, ClusterSettings.Alone with { StreamingId = source.ClusterId }, replicas: 3, new SessionEpoch(77), () => ++secret,
            (grain, key) => GrainId.Create(grain.Name.Replace("Grain", "", StringComparison.Ordinal).ToLowerInvariant(), key));
        foreach (var client in source.Clients)
        {
            writer.AddClient(client);
        }

        writer.ReserveNames(source.Channels.Select(static channel => channel.Name));
        var extents = new List<ChannelExtent>();
        foreach (var channel in source.Channels)
        {
            extents.Add(ChannelExtent.Measure(channel, limits ?? new ChannelLimits(), now, _files.Damage.Add));
            writer.AddChannel(channel, measured?.Invoke(extents[^1]) ?? extents[^1], _files.Damage.Add);
        }

        writer.Complete();
        Assert.Empty(_files.Damage);
        return extents;
    }
}
