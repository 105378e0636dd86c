using System.Buffers;
using System.Text;
using System.Text.Json;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.Storage.Subjects;
using Bayou.Unit.Storage;
using Google.Protobuf;
using Xunit;
using GuessedSettings = Bayou.Gateway.JetStream.Snapshots.GuessedSettings;

namespace Bayou.Unit.Grains.Importing;

/// <summary>A backup, byte by byte, and the store that is made of it.</summary>
public sealed class BackupTests : IDisposable
{
    private const string Channel = "orders";

    private readonly MemoryStream _file = new();
    private readonly MemoryDisk _disk = new();

    public void Dispose()
    {
        _file.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void Channel_ComesBackWithItsMessagesAndDurablesAndWithoutReceivers()
    {
        WriteBackup();
        var restored = Restore();
        Assert.Equal((1, 4L), (restored.Channels, restored.Messages));
        using var store = StoreFixture.Open(_disk);
        Assert.Equal([5UL, 8], StoreFixture.ReadAll(store.OpenLog(new GroupId(1)), from: 1).Select(static batch => batch.BaseSequence));
        var machine = ChannelStateMachine.Restore(StateOf(store, new GroupId(1)).Span);
        Assert.Equal((6UL, 9UL), (machine.FirstSequence, machine.LastSequence));
        var durable = Assert.Single(machine.Subscriptions);
        Assert.Equal(("work", 8UL, 9UL), (durable.DurableName, durable.LastSent, durable.ReservedTo));
        Assert.Equal([(7UL, 7UL)], durable.Pending.Ranges.Select(static range => (range.First, range.Last)));
        Assert.Empty(durable.Members);
        Assert.Equal("worker", durable.LastMember!.Client.Value);
    }

    /// <summary>Deleted messages from the middle of a channel are not in the backup.</summary>
    [Fact]
    public void MessagesThatAreGone_LeaveTheOthersTheirSequences()
    {
        var removed = new SequenceSet();
        removed.Add(8, 9);
        removed.Add(12, 12);
        var sequences = new ArrayBufferWriter<byte>();
        removed.WriteTo(sequences);
        var state = new ChannelState
        {
            Name = Channel, FirstSequence = 5, LastSequence = 12, NextNumber = 1, Removed = ByteString.CopyFrom(sequences.WrittenSpan),
        };
        Write(BackupPart.Head, new BackupHead { ClusterId = "sample" }.ToByteArray());
        Write(BackupPart.Channel, Encoding.UTF8.GetBytes(Channel));
        Write(BackupPart.Messages, [.. StoreFixture.Batch(5, count: 3).Bytes.Span, .. StoreFixture.Batch(10, count: 2).Bytes.Span]);
        Write(BackupPart.State, state.ToByteArray());
        Write(BackupPart.End, []);
        Assert.Equal(1, Restore().Channels);

        using var store = StoreFixture.Open(_disk);
        var log = store.OpenLog(new GroupId(1));
        Assert.Equal((5UL, 12UL), (log.FirstSequence, log.LastSequence));
        var held = new List<ulong>();
        foreach (var batch in StoreFixture.ReadAll(log))
        {
            foreach (var record in batch)
            {
                if (!record.IsSkipped)
                {
                    held.Add(record.Sequence);
                }
            }
        }

        Assert.Equal([5, 6, 7, 10, 11], held);
    }

    /// <summary>Earlier versions wrote such batches where one read met a compacted segment, and the next one the cache.</summary>
    [Fact]
    public async Task BatchesThatOverlap_AreRestoredWithEachMessageOnce()
    {
        Write(BackupPart.Head, new BackupHead { ClusterId = "sample" }.ToByteArray());
        Write(BackupPart.Channel, Encoding.UTF8.GetBytes(Channel));
        Write(BackupPart.Messages, [.. StoreFixture.Batch(1, count: 3).Bytes.Span, .. StoreFixture.Batch(2, count: 4).Bytes.Span]);
        Write(BackupPart.Messages, [.. StoreFixture.Batch(4, count: 2).Bytes.Span, .. StoreFixture.Batch(6, count: 3).Bytes.Span]);
        Write(BackupPart.State, new ChannelState { Name = Channel, FirstSequence = 1, LastSequence = 7, NextNumber = 1 }.ToByteArray());
        Write(BackupPart.End, []);
        Assert.Equal(7, Restore().Messages);
        using var store = StoreFixture.Open(_disk);
        var restored = StoreFixture.ReadAll(store.OpenLog(new GroupId(1))).ToList();
        Assert.Equal([(1UL, 3UL), (4UL, 5UL), (6UL, 7UL)], restored.Select(static batch => (batch.BaseSequence, batch.LastSequence)));
        var records = restored[1].GetEnumerator();
        var original = StoreFixture.Batch(2, count: 4).From(4);
        Assert.True(records.MoveNext() && original.MoveNext() && records.Current.Payload.SequenceEqual(original.Current.Payload));

        // A running cluster gets the same batches.
        var saved = BackupFile.Open(new MemoryStream(_file.ToArray()), "file");
        Assert.Empty(await saved.VerifyAsync([]));
        using var sent = new MemoryStream();
        await saved.WriteAsync(sent, isStateFirst: true, TestContext.Current.CancellationToken);
        var (reader, batches) = (new BackupReader(new MemoryStream(sent.ToArray())), new List<RecordBatch>());
        while (reader.ReadStored() is (not BackupPart.End and var part, var body))
        {
            batches.AddRange(part == BackupPart.Messages ? StoredBatches.In(body.ToArray()) : []);
        }

        Assert.Equal(restored.Select(static batch => batch.Bytes.ToArray()), batches.Select(static batch => batch.Bytes.ToArray()));
    }

    [Fact]
    public async Task BackupThatLacksMessagesOfItsState_IsNeitherGoodNorRestored()
    {
        Write(BackupPart.Head, new BackupHead { ClusterId = "sample" }.ToByteArray());
        Write(BackupPart.Channel, Encoding.UTF8.GetBytes(Channel));
        Write(BackupPart.Messages, [.. StoreFixture.Batch(1, count: 3).Bytes.Span, .. StoreFixture.Batch(6, count: 2).Bytes.Span]);
        Write(BackupPart.State, new ChannelState { Name = Channel, FirstSequence = 1, LastSequence = 7, NextNumber = 1 }.ToByteArray());
        Write(BackupPart.End, []);
        const string Fault = "The backup lacks 2 of the 7 messages of channel orders.";
        Assert.Equal([Fault], await BackupFile.Open(new MemoryStream(_file.ToArray()), "file").VerifyAsync([]));
        Assert.Equal(Fault, Assert.Throws<IOException>(() => Restore()).Message);
    }

    /// <summary>Earlier versions read the state first, and met the place of a key that was overwritten and compacted away meanwhile.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task BackupWithAnEmptyPlaceForAMessage_IsIncomplete_AndRestored(bool isGap)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.AddSkipped();
        var empty = isGap ? RecordBatchBuilder.BuildGap(1) : builder.Build(producerId: 0, batchNumber: 0);
        RecordBatchStamp.Apply(empty, 2, 2000, term: 1, accountedBytes: 0);
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["s"], Replicas = 1 };
        Write(BackupPart.Head, new BackupHead { Id = "sample", Level = 2 }.ToByteArray());
        Write(BackupPart.Stream, new BackedUpChannel(stream.Channel, new(new GroupId(9), [], [], Wanted: 1) { Stream = stream }).Creation!.ToByteArray());
        Write(BackupPart.Messages, [.. StoreFixture.Batch(1).Bytes.Span, .. empty.Span, .. StoreFixture.Batch(3).Bytes.Span]);
        Write(BackupPart.State, new ChannelState { Name = stream.Channel, FirstSequence = 1, LastSequence = 3, NextNumber = 1 }.ToByteArray());
        Write(BackupPart.End, []);
        var reader = new BackupReader(new MemoryStream(_file.ToArray()));
        reader.ReadToEnd();
        var remark = Assert.Single(reader.Remarks);
        Assert.True(remark.IsFault);
        Assert.Contains("lacks 1 of its messages", remark.Text, StringComparison.Ordinal);

        var saved = BackupFile.Open(new MemoryStream(_file.ToArray()), "file");
        Assert.Empty(await saved.VerifyAsync([]));
        Assert.Equal([remark], saved.Remarks);
        Assert.Equal(1, Restore().Channels);
    }

    /// <summary>A setting that is added and does not come back is noticed here: none has its default.</summary>
    [Fact]
    public void Stream_ComesBackWithEverySettingOfItAndOfItsConsumers()
    {
        var stream = SampleSettings.Of<StreamSettings>() with { Name = "EAST/ORDERS", Channel = "EAST/*ORDERS", Replicas = 3, Move = null, Group = 0 };

        // What an update replaces is a condition of that request, and no setting.
        var consumer = SampleSettings.Of<ConsumerSettings>() with { IsVolatile = false, Replaces = null };
        var state = new ChannelState
        {
            Name = stream.Channel,
            FirstSequence = 1,
            NextNumber = 2,
            Consumers =
            {
                new SubscriptionRecord { Number = 1, DurableName = consumer.Name, Deliveries = 7, Consumer = ConsumerCodec.ToRecord(consumer, newestUntil: 0) },
            },
        };
        Write(BackupPart.Head, new BackupHead { Id = "sample", Level = 2 }.ToByteArray());
        Write(BackupPart.Stream, new BackedUpChannel(stream.Channel, new(new GroupId(9), [], [], Wanted: 3) { Stream = stream }).Creation!.ToByteArray());
        Write(BackupPart.State, state.ToByteArray());
        Write(BackupPart.End, []);
        Restore();

        using var store = StoreFixture.Open(_disk);
        var metadata = new MetadataStateMachine();
        metadata.Restore(StateOf(store, GroupId.Metadata).Span);
        Assert.Equal((2, 2), (store.Level, metadata.Level));
        var restored = metadata.Channels[stream.Channel].Stream!;
        Assert.Equal(Describe(stream with { Version = restored.Version }), Describe(restored));

        var subscription = Assert.Single(ChannelStateMachine.Restore(StateOf(store, new GroupId(1)).Span).Consumers);
        Assert.Equal(7UL, subscription.Deliveries);

        // Where it begins is decided when it is created.
        var begun = consumer with { Start = default, StartAfter = 0, StartTime = 0, StartDeliveries = 0, StartProgress = null, TakesOver = string.Empty };
        Assert.Equal(Describe(begun), Describe(ConsumerCodec.ToSettings(subscription.Consumer!, subscription.DurableName)));
    }

    /// <summary>The level may be raised after the backup has written its head. An older server must not open what it would save differently.</summary>
    [Theory]
    [InlineData("times")]
    [InlineData("resent letter")]
    [InlineData("id of a letter")]
    public void ConsumerOfALaterLevelThanItsBackup_RaisesThatOfTheNewStore(string addition)
    {
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["s"], Replicas = 1 };
        var consumer = new SubscriptionRecord { Number = 1, DurableName = "c", Consumer = new ConsumerRecord() };
        consumer.Activity = addition == "times" ? new ConsumerActivity { IsSaved = true } : null;
        consumer.Resent.AddRange(addition == "resent letter" ? [new ResentLetter { Sequence = 1 }] : []);
        consumer.Failed.AddRange(addition == "id of a letter" ? [new FailedMessage { Sequence = 1, LetterRevivals = 0 }] : []);
        Write(BackupPart.Head, new BackupHead { Id = "sample", Level = 4 }.ToByteArray());
        Write(BackupPart.Stream, new BackedUpChannel(stream.Channel, new(new GroupId(9), [], [], Wanted: 1) { Stream = stream }).Creation!.ToByteArray());
        Write(BackupPart.State, new ChannelState { Name = stream.Channel, FirstSequence = 1, NextNumber = 2, Consumers = { consumer } }.ToByteArray());
        Write(BackupPart.End, []);
        Restore();

        using var store = StoreFixture.Open(_disk);
        Assert.Equal(5, store.Level);
    }

    /// <summary>The first backups with streams have only their messages.</summary>
    [Fact]
    public void StreamWithoutSettings_ComesBackWithGuessedOnes()
    {
        Write(BackupPart.Head, new BackupHead { ClusterId = "sample" }.ToByteArray());
        Write(BackupPart.Channel, "EAST/*KV_config"u8.ToArray());
        Write(BackupPart.Messages, StoreFixture.Batch(1, count: 3).Bytes.ToArray());
        Write(BackupPart.State, new ChannelState { Name = "EAST/*KV_config", FirstSequence = 1, LastSequence = 3, NextNumber = 1 }.ToByteArray());
        Write(BackupPart.End, []);
        Assert.Equal(3, Restore().Messages);

        using var store = StoreFixture.Open(_disk);
        var metadata = new MetadataStateMachine();
        metadata.Restore(StateOf(store, GroupId.Metadata).Span);
        var stream = metadata.Channels["EAST/*KV_config"].Stream!;
        Assert.Equal((2, "EAST/KV_config", "$KV.config.>", 64), (store.Level, stream.Name, Assert.Single(stream.Subjects), stream.MaxMessagesPerSubject));
    }

    [Fact]
    public void BackupOfANewerVersion_IsRefused()
    {
        Write(BackupPart.Head, new BackupHead { Id = "sample", Level = 99 }.ToByteArray());
        Assert.Contains("newer version", Assert.Throws<IOException>(() => Restore()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CopyOfAStream_IsReadBeforeIt()
    {
        BackedUpChannel[] channels =
        [
            Channel("A"), Channel("ALL", "A", "B"), Channel("B"), Channel("COPY", "ALL"), Channel("ONE", "TWO"), Channel("TWO", "ONE"),
        ];
        var ordered = CopyOrder.CopiesFirst(channels.Select(static channel => channel.ToRecord()));
        Assert.Equal(["COPY", "ALL", "A", "B", "ONE", "TWO"], ordered.Select(static channel => channel.Stream));

        static BackedUpChannel Channel(string name, params string[] sources) => new($"*{name}", new(new GroupId(1), [], [], Wanted: 1)
        {
            Stream = new StreamSettings { Name = name, Sources = [.. sources.Select(static source => new StreamSource { Name = source })] },
        });
    }

    [Fact]
    public void BackupThatWasCutOff_IsRefusedWhereverThatWas()
    {
        WriteBackup();
        var whole = _file.ToArray();
        for (var length = 0; length < whole.Length; length++)
        {
            Assert.Throws<IOException>(() => new BackupReader(new MemoryStream(whole, 0, length)).ReadToEnd());
        }

        using var copy = new MemoryStream();
        Assert.Equal(whole.Length, new BackupReader(new MemoryStream(whole), copy).ReadToEnd().Bytes);
        Assert.Equal(whole, copy.ToArray());
    }

    [Fact]
    public void BackupWithAChangedByte_IsRefusedWhicheverThatIs()
    {
        WriteBackup();
        var bytes = _file.ToArray();
        for (var i = 0; i < bytes.Length; i++)
        {
            bytes[i] ^= 0x10;
            Assert.Throws<IOException>(() => new BackupReader(new MemoryStream(bytes)).ReadToEnd());
            bytes[i] ^= 0x10;
        }
    }

    [Fact]
    public void EncryptedBackup_NeedsTheKeyOfItsServer()
    {
        using var right = new PayloadCipher("right", CipherKind.Aes);
        using var wrong = new PayloadCipher("wrong", CipherKind.Aes);
        WriteBackup(right);
        Assert.Contains("there is no encryption_key", Assert.Throws<IOException>(() => Restore()).Message, StringComparison.Ordinal);
        Assert.Contains("with another key", Assert.Throws<IOException>(() => Restore(wrong)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void EncryptedBackup_IsRestoredWithItsKey()
    {
        using var cipher = new PayloadCipher("right", CipherKind.Aes);
        WriteBackup(cipher);
        Assert.Equal(1, Restore(cipher).Channels);
    }

    private static string Describe<T>(T settings) => JsonSerializer.Serialize(settings);

    private static ReadOnlyMemory<byte> StateOf(SiloStore store, GroupId group)
    {
        var recovered = store.Groups.Single(candidate => candidate.Group == group);
        return new ReplicaPosition().Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out _);
    }

    /// <summary>Messages 5 to 9, of which a trim has taken the first, for a durable with a receiver and a subscription that ends with its client.</summary>
    private void WriteBackup(PayloadCipher? cipher = null)
    {
        var head = new BackupHead { ClusterId = "sample", KeyFingerprint = ByteString.CopyFrom(cipher is null ? [] : cipher.Fingerprint.Span) };
        var receiver = new MemberRecord { Id = 3, ClientId = "worker", Inbox = "in", MaxInFlight = 5, AckWaitSeconds = 30 };
        var state = new ChannelState
        {
            Name = Channel,
            FirstSequence = 6,
            LastSequence = 9,
            NextNumber = 5,
            Subscriptions =
            {
                new SubscriptionRecord
                {
                    Number = 1, DurableName = "work", ClientId = "worker", LastSent = 8, ReservedTo = 9,
                    Pending = { new Bayou.Grains.Channels.Log.Range { First = 7, Last = 7 } }, Members = { receiver },
                },
                new SubscriptionRecord { Number = 2, ClientId = "worker", Members = { new MemberRecord(receiver) { Id = 4 } } },
            },
            Origins = { new OriginRecord { Origin = 1, LastNumber = 8 } },
        };
        Write(BackupPart.Head, head.ToByteArray());
        Write(BackupPart.Channel, Encoding.UTF8.GetBytes(Channel));
        Write(BackupPart.Messages, [.. StoreFixture.Batch(5, count: 3).Bytes.Span, .. StoreFixture.Batch(8, count: 2).Bytes.Span]);
        Write(BackupPart.State, state.ToByteArray());
        Write(BackupPart.End, []);
    }

    private void Write(BackupPart part, byte[] body)
    {
        var header = new byte[BackupPartHeader.Bytes];
        BackupPartHeader.Write(header, part, body);
        _file.Write(header);
        _file.Write(body);
    }

    private BackupSummary Restore(PayloadCipher? cipher = null)
    {
        using var store = StoreFixture.Open(_disk);
        var writer = new ImportWriter(
            store, ClusterSettings.Alone with { StreamingId = "sample" }, replicas: 3, new SessionEpoch(77), static () => 1,
            static (grain, key) => GrainId.Create(grain.Name, key), cipher);
        var summary = writer.Restore(
            new BackupReader(new MemoryStream(_file.ToArray())), static stream => GuessedSettings.Of(stream, replicas: 1, DateTimeOffset.UnixEpoch));
        writer.Complete();
        return summary;
    }
}
