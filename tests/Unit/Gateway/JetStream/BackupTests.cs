using System.Formats.Tar;
using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class BackupTests
{
    /// <summary>
    /// Backup by nats-server 2.10.27 of a stream with four messages, of which the second was deleted, and a consumer that has acknowledged the first.
    /// </summary>
    private const string OfNatsServer = """
        /wYAAFMyc1R3TwCQBQDqpGykgHhUUGF4SGVhZGVycy4wL21ldGEuaW5mABEBFQA+ADAJAAAACQcEMAAJABUIEDAwMzYABQAJBCQAMDExNjQ0ACB4EYcVAD5WTQAcdXN0YXIAMDAVAD0R
        QxUAonQzMCBtdGltZT0xNzk3OTMyMDAyLjI1MTQ4OTYwOAoVAB0RJRkAsQBx8xUARzITAhAwMDAwNnnwPggAYDA3MDIAMTUzMTI0NDE3NDIAMDEyNDM2ACBxlBUAVZEADG5hdHMVABR+
        IACFux3dZkoAERoVAH3wfXsiQ3JlYXRlZCI6IjIwMjYtMTItMjJUMDk6MzM6MjIuMTgwNzk5ODM5WiIsIm5hbWUiOiJPTEQiLCJzdWJqZWN0cyI6WyJvbGQuKiJdLCJyZXRlbnRpb24i
        OiJsaW1pdHMiLCJtYXhfY29uc3VtZXJzIjotMSwibWF4X21zZx0ODGJ5dGUdDxRhZ2UiOjAJPCBtc2dzX3Blcl8NcxkmHG1zZ19zaXplCTjwRWRpc2NhcmQiOiJvbGQiLCJzdG9yYWdl
        IjoiZmlsZSIsIm51bV9yZXBsaWNhcyI6MSwiZHVwbGljYXRlX3dpbmRvdyI6MTItyTAwMDAsImNvbXByZXNzCdGEbm9uZSIsImFsbG93X2RpcmVjdCI6ZmFsc2UsIm1pcnJvcj4WABRz
        ZWFsZWQVJShkZW55X2RlbGV0ZTYUAAxwdXJnGRMJYShyb2xsdXBfaGRycxUaMUYAXy1cDDp7fX32UAJGAAgIc3Vt7lEASjwAJU19GzoQAFIACAA3GQBoAnHzFQBCMgYEfgAICDAyMBUA
        CQQ1N+4ACBkAJgA8ZWY4NTNiZDAxZTg3MGFmMTa6AREMGQDWABBtc2dzLzIFCBAxLmJsazH5FQA9OvAHQgAMRgAQDDIwMjMZAGMCCHNnc3HzFQBDMj8EfgAIBDQwFQAJCDYxMBkAYgAQ
        QwAAgAEtruzDKKVQoYnzGAUAb2xkLmEZAAAATkFUUy8xLjANCktpbmQ6IGZpcnN0DQoNCm9uZcv9Xn9UmOxaJgAAAAIJQgwAbrbbHUNAYnR3b25BpmvmoZ1NUgAAAAMNJgxWsB1RGSYY
        YXRocmVlIKIGACAGw0yPYYnq5h4ZeABAEQA4AADZ774JbFhihycAAAAEDXAMZ9AEUhlwMGJmb3Vyy95rz3E8ETkFIBEEFQDrRgAIHGluZGV4LmRiFQB1CDYwNxkAZwJx8xUAQjI7BH4A
        CAg1MzQ6ABAMMzQwNBkAYgBMCwEDvAEBhqOpiqroxPMxBM7BpqAFCiACBW9sZC5iAQEFCFRhAgEBAQG8AQEABMie/RUBFgIBAAAAHjkIAAD9bAkOEQYVAOIIAQABHlQIHH4+k1S/10wk
        FQCcJG9icy93b3JrZXI2BhDuGBwVAAjGABAMMzc0MBkAYgKdAHHzFQA8MvkEfgAICDQxNjoACAg0NTPuAAgZACcAfgAgSDIyMzE2Mjk2WiIsIk5hbWUiOiLJLygiLCJkdXJhYmxlXxoX
        IBUYPhAAZGRlbGl2ZXJfcG9saWN5IjoiYWxsIiwiYWNrGRMcZXhwbGljaXQNGBh3YWl0IjozzToSjB8MbWF4Xw1KFgEgFHJlcGxheRlDHGluc3RhbnQiFjUgLHdhaXRpbmciOjUxMgkS
        BXAgZW5kaW5nIjoxBVQ2ESAAMPpMHxE+FQCknQAyBhiFDe4YHBUAAyXBRvgXERhKACAIMzc37gAIGQA3AnHzFQA3MgsFfgAIRgAgDDQ1NTMZAGIAPGM3NDcxZTA0NjFhZjc5NzkZAOwA
        XgAIEG8uZGF0UQwVADft5/HwPggATgAIADLuADAZACgCnQBx8xUAPDI5BIIACAAxFQAJCDAyNhkAYgAAFhLZFzKvARENGQDhBA==
        """;

    /// <summary>By nats-server 2.14.5, with one message for each subject: 3 has replaced 2 and was purged. Only the index knows that 2 is gone.</summary>
    private const string OfBucket = """
        /wYAAFMyc1R3TwAqBACmlEqCgEhUUGF4SGVhZGVycy4wL21ldGEuaW5mABEBFQA+ADAJAAAACQcEMAAJABUIEDAwMzUABQAJBCQAMDExNjQzACB4EYcVAD5WTQAcdXN0YXIAMDAVAD0R
        QxUAonAyOSBtdGltZT0xNzk4ODI0NDQ5LjA5MzM4NjY4ChUAHhElGQCxAHHzFQBHMhMCEDAwMDA2efA+CABgMDc3NgAxNTMxNTc2MTAwMQAwMTI0NDUAIHGUFQBVkQAMbmF0cxUAFH4g
        AIW7Hd1mSgARGhUAffCCeyJDcmVhdGVkIjoiMjAyNy0wMS0wMVQxNzoyNzoyNi41NTc3NzYwNDlaIiwibmFtZSI6IktWQSIsInN1YmplY3RzIjpbIktWQS5cdTAwM2UiXSwicmV0ZW50
        aW9uIjoibGltaXRzIiwibWF4X2NvbnN1bWVycyI6LTEsIm1heF9tc2cdDgxieXRlHQ8UYWdlIjowGSkQX3Blcl8NeAQiOhlCEF9zaXplCTewZGlzY2FyZCI6Im9sZCIsInN0b3JhZ2Ui
        OiJmaWxlIiwibnVtX3JlcGxpY2FzBUQEZHUFDTB0ZV93aW5kb3ciOjEyLc3QMDAwLCJjb21wcmVzc2lvbiI6Im5vbmUiLCJhbGxvd19kaXJlY3QiOmZhbHNlLCJtaXJyb3I+FgAUc2Vh
        bGVkFSUoZGVueV9kZWxldGU2FAAMcHVyZxkTCWFIcm9sbHVwX2hkcnMiOnRydWUsIjFEAF8tWgg6e30RLhhtc2dfdHRsFUSMbWV0YWRhdGEiOnsiX25hdHMucmVxLmxldmVsIjoiMCJ9
        fQAARgAICHN1bVGiFQA/JUl9GzoQAFIACAA3GQBoAnHzFQBCMkIEfgAICDAyMBUACQQ1M+4ACBkAJgA8MGY3MjUwODFjYjcwZjgwYza6AREMGQDWABBtc2dzLzIFEBAxLmJsazH5FQA9
        OvAHQgAMRgAQDDIwMjIZAGMCCHNnc3HzFQBDMj8EfgAICDI2NT4ACAg2MTXuAAgZACYAECcAAAABLa580YERt0219hgIAEtWQS5rZWVweEVfVD82+k6qJgAAAAINJwiuVCEFJwAFBQBA
        YW9sZHWfc6sXTU9zJgAAAAMFJBAAAHCHKy4mADxuZXfgWgOB5X9E8iQAAAAEDQAIPLA3HSYoeniyQGI9gxVf1x4ZSgBAEQAkAACwHV593gRRGwU7EQUZADoARgAIHGluZGV4LmRiFQB1
        CDYwNhkAZwJx8xUAQjI7BH4ACAQ1ND4AEAgzMzfuAAgZACcASAsEAksBooeM8bbT2vYxBPjAvfMFCigCBUtWQS56AQEBCB4NCEgBAQEBAUsBAATWubECAgAAFgIBKhYIEAAAAAAMCQcR
        BRUA6QgBAAEeowgcAkox6Wkil7MZAD8AMUEZAFEC
        """;

    /// <summary>By nats-server 2.9.10, of a work queue with six jobs, of which all but the first and the last are done.</summary>
    private const string OfOldWorkQueue = """
        /wYAAFMyc1R3TwBtBQCOsBfDgIgBVFBheEhlYWRlcnMuMC9tZXRhLmluZgARARUAPgAwCQAAAAkHBDAACQAVCBAwMDM2AAUACQQkADAxMTY0NAAgeBGHFQA+Vk0AHHVzdGFyADAwFQA9
        EUMVAKJ0MzAgbXRpbWU9MTc5ODgyNDQ1Mi45MzczMzk3MzEKFQAdESUZALEAcfMVAEcyEwIQMDAwMDZ58D4IAGAwNjQwADE1MzE1NzYxMDA0ADAxMjQzNgAgcZQVAFWRAAxuYXRzFQAU
        fiAAibwZ5WZKABEaFQB98Hx7IkNyZWF0ZWQiOiIyMDI3LTAxLTAxVDE3OjI3OjMyLjAxNDk4NDE4OFoiLCJuYW1lIjoiV1FCIiwic3ViamVjdHMiOlsiV1FCLlx1MDAzZSJdLCJyZXRl
        bnRpb24iOiJ3b3JrcXVldWUiLCJtYXhfY29uc3VtZXJzIjotMQkTCG1zZx0ODGJ5dGUdHRRhZ2UiOjAZKRBfcGVyXw17GSbwVG1zZ19zaXplIjotMSwiZGlzY2FyZCI6Im9sZCIsInN0
        b3JhZ2UiOiJmaWxlIiwibnVtX3JlcGxpY2FzIjoxLCJkdXBsaWNhdGVfd2luZG93IjoxMjAt0ngwMCwiYWxsb3dfZGlyZWN0IjpmYWxzZSwibWlycm9yPhYAFHNlYWxlZBUlKGRlbnlf
        ZGVsZXRlNhQADHB1cmcZE0BhbGxvd19yb2xsdXBfaGRycw0aAH1RLRUAUEYACAhzdW0RdBUAPy1IPvgDERBSAAgANxkAaAJx8xUAQjJCBH4ACAQwMhUACgA1GQBjADw4MzQ2MWQzYjc3
        MzgzYTJhMrkBEQwZANcAEG1zZ3MvMgUIEDEuaWR4MfoVAD3GAAgMMjAzNxkAYwIIc2dzcfMVAEMyPwSCAAgENDUVAAgINjMwGQBiAJAWAQJIAf7cj73f09r2MQaW7M7R39Pa9jEESA1G
        gARaeP4BAgMEGQDrAARmc3IKE8IOAs4ACAQ0NhkAaQJx8xUAQDIkBIIACAQzNBUACgA1GQBkAEQBBVdRQi5hAgEGd/p+J+fr04fx+zLFARENGQDLAE4AEAhibGsx7hUAPc4ACAQyMxkA
        aQJx8xUAQDJABH4ACAQzM0IAGAg2MTHuAAgZACYAECQAAAABLa5wP/fR+0619hgFAFdRQi5heIaSZTg88cqCJAAAAAIJIxAACZIO/C4kADBVjUA+9xTIyiQAAAADDQAI5XNrFQAFMJ0p
        s77WFRyzJAAAAAQNAAivOroVAAUw+qulvrYNXlgkAAAABQ0ADGYdCf0VAAQwqTPclBKd9dskAAAABg0ACAvbGRUABe68CBUA7BBvYnMvYzYBGO4TJBUADcoACAg2NTHuAAgZACYCiQBx
        8xUAQa2eCQeCAAgENjUVAAcMMzQ0NxkAYgCCACgwNDIzODI5NDRaIiwiTgkALGMiLCJkdXJhYmxlXxoTKHRjIiwiZGVsaXZlcl9wb2xpY3kiOiJhbGwiLCJhY2sZExxleHBsaWNpdA0Y
        GHdhaXQiOjPNIQQwMBrpJw1KFuAnFHJlcGxheRlDGGluc3RhbnQaUCiId2FpdGluZyI6NTEyLCJtYXhfYWNrX3BlbmRpbmciOjEwMDA+8CcEMH1JlxEFFQD1iQBGAAjuEyQVAAgt3x7w
        Jz4IAEoAKAgyNzDuAAgZADICcfMVADwyXAV+AAhGACgMMzQ2MxkAYgA8NTA4Zjg1OTc0NjE3MmU1ZBkA7ABKAAgQby5kYXRRBxUAPMoACAgxNTXuABAZACwCcfMVAEEyPgSGAAgAMxUA
        BwwyNzQyGQBiAEQWAgAABgYCioi/sw0GBgIBAQIyuwERDRkA1QQ=
        """;

    [Theory]
    [InlineData(OfBucket, 4UL)]
    [InlineData(OfOldWorkQueue, 6UL)]
    public void MessagesThatOnlyAnIndexCallsDeleted_StayDeleted(string backup, ulong last) =>
        Assert.Equal([1, last], new StreamBackupReader(new MemoryStream(Bytes(backup))).ReadMessages(first: 1).Select(static message => message.Sequence));

    /// <summary>The index is by nats-server 2.14.5, after message 3 has replaced all others with <c>Nats-Rollup: all</c>. The block lacks that one.</summary>
    [Fact]
    public void RollupOfAllThatTheBlocksLack_LeavesTheMessagesBeforeIt()
    {
        using var block = new MemoryStream();
        NatsBlockFormat.Write(block, new StoredMessage(1, 1, "a", [], []), new HighwayHash("S-1"));
        NatsBlockFormat.Write(block, new StoredMessage(2, 2, "b", [], []), new HighwayHash("S-1"));
        var index = new SnapshotIndex();
        index.Add("msgs/index.db", Convert.FromBase64String("CwQBQgOi0t6uwf7h9jEDotLersH+4fYxAQFjAQEBAQFCAwADAAAAAAGCjIDZBai9KyqEKQuvIenX"), "S");

        index.Compare(last: 2, [("msgs/1.blk", block.ToArray())], new SnapshotLimits(MaxPerSubject: 1, AllowsRollups: true, DropsOldest: false));

        Assert.Empty(Array.FindAll<ulong>([1, 2], index.FindDeleted("msgs/1.blk")));
    }

    /// <summary>nats-server writes the index last, so it may know of a newer value that the blocks of the backup lack: here message 4, of the key z.</summary>
    /// <param name="key">The key of messages 2 and 3.</param>
    /// <param name="hasSuccessor">Whether the block has message 3 and its tombstone.</param>
    /// <param name="expected">The sequences that are restored.</param>
    [Theory]
    [InlineData('z', false, "1 2")]
    [InlineData('z', true, "1")]
    [InlineData('a', false, "1")]
    public void IndexThatIsAheadOfTheBlocks_LeavesOnlyTheValuesWhoseSuccessorIsMissing(char key, bool hasSuccessor, string expected)
    {
        using var files = new MemoryStream();
        using (var tar = new TarReader(new MemoryStream(Unpack(Bytes(OfBucket)))))
        using (var changed = new TarWriter(files, leaveOpen: true))
        {
            while (tar.GetNextEntry(copyData: true) is { } entry)
            {
                if (entry.Name.EndsWith(".blk", StringComparison.Ordinal))
                {
                    var block = new byte[entry.Length];
                    entry.DataStream!.ReadExactly(block);
                    block = Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(block).Replace("KVA.a", $"KVA.{key}", StringComparison.Ordinal));
                    int[] sizes = [.. NatsBlockFormat.Read(block, []).Select(NatsBlockFormat.SizeOf)];
                    entry.DataStream = new MemoryStream(hasSuccessor ? [.. block[..sizes[..3].Sum()], .. block[sizes.Sum()..]] : block[..sizes[..2].Sum()]);
                }

                changed.WriteEntry(entry);
            }
        }

        using var packed = new MemoryStream();
        packed.Write(S2Format.Start);
        S2Format.Write(packed, files.ToArray());
        Assert.Equal(expected, string.Join(' ', new StreamBackupReader(packed).ReadMessages(first: 1).Select(static message => message.Sequence)));
    }

    [Fact]
    public void ABackupOfNatsServer_IsRead()
    {
        var backup = new StreamBackupReader(new MemoryStream(Bytes(OfNatsServer)));
        Assert.Equal(("OLD", 4UL), (backup.Stream!.Name, backup.LastSequence));
        Assert.Equal(2026, backup.Created?.Year);
        Assert.Equal(new ConsumerPosition(1, 1), Assert.Single(backup.Consumers).Value.Position);
        Assert.Equal("worker", backup.Consumers["worker"].Config.DurableName);
        StoredMessage[] messages = [.. backup.ReadMessages(first: 1)];
        Assert.Equal(["1 old.a one", "3 old.a three three three three three three three three", "4 old.b four"], messages.Select(Describe));
        Assert.Equal("NATS/1.0\r\nKind: first\r\n\r\n", Encoding.UTF8.GetString(messages[0].Headers));
        Assert.Equal(["4 old.b four"], backup.ReadMessages(first: 4).Select(Describe));
    }

    [Fact]
    public void AnArchiveOfNatsServer215_IsRead_UnlessItBreaksOff()
    {
        byte[] entries =
        [
            .. "NATSARC1"u8, .. Entry("state.json", 0, "", """{"messages":2,"first_seq":3,"last_seq":9}"""),
            .. Entry("consumers/c", 0, "", """{"config":{"durable_name":"c"},"state":{"ack_floor":{"consumer_seq":1,"stream_seq":3}}}"""),
            .. Entry("s.a", 3, "NATS/1.0\r\n\r\n", "three"), .. Entry("s.\u00e9", 7, "", "seven"),
        ];
        var backup = new StreamBackupReader(Packed([.. entries, .. Entry("", 0, "", "")]));
        Assert.Equal((9UL, new ConsumerPosition(1, 3)), (backup.LastSequence, backup.Consumers["c"].Position));
        Assert.Equal(["3 s.a three", "7 s.\uFFFD seven"], backup.ReadMessages(first: 1).Select(Describe));
        Assert.Equal([.. "s."u8, 0xe9], backup.ReadMessages(first: 7).Single().EncodeSubject());
        Assert.Throws<InvalidDataException>(() => new StreamBackupReader(Packed(entries)));

        // All numbers are below 128, and take one byte.
        static byte[] Entry(string name, byte sequence, string headers, string payload) =>
            [(byte)name.Length, 2, sequence, (byte)headers.Length, (byte)payload.Length, .. Encoding.Latin1.GetBytes(name + headers + payload)];

        static MemoryStream Packed(byte[] archive)
        {
            var packed = new MemoryStream();
            packed.Write(S2Format.Start);
            S2Format.Write(packed, archive);
            packed.Position = 0;
            return packed;
        }
    }

    /// <summary>Floor 5; message 6 is pending; 6 was delivered twice, and 3, whose distance to the floor wraps around, four times.</summary>
    [Fact]
    public void MessageThatNatsServerGaveUp_IsFoundBelowTheFloorOfAcks()
    {
        byte[] file = [22, 2, 9, 5, 11, 6, 1, 0xD0, 0x0F, 1, 2, 0, 2, 1, 2, 0xFE, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01, 4];
        Assert.Equal(new ConsumerPosition(9, 5, FirstGivenUp: 3), ConsumerPosition.Read(file));
    }

    [Fact]
    public void PendingMessagesFromBeforeTheFilter_AreListed_AndTheConsumerGoesOnBehindThem()
    {
        var file = ConsumerFile.Read(ConsumerPosition.Write(new ConsumerPosition(9, 5), earlier: [3, 6, 200]));
        Assert.Equal((5UL, 200UL, 11UL, "6 200"), (file.AckedSequence, file.LastSent, file.Deliveries, string.Join(' ', file.Pending)));
    }

    [Fact]
    public void StateInAnArchive_KeepsItsPendingMessagesWithTheirTimesAndCounts()
    {
        var json = """
            {"state":{"delivered":{"consumer_seq":11,"stream_seq":8},"ack_floor":{"consumer_seq":9,"stream_seq":5},
             "pending":{"6":{"Sequence":10,"Timestamp":7000000000}},"redelivered":{"3":4,"6":1}}}
            """u8;
        var bytes = ApiJson.Read<ArchiveConsumer>(json.ToArray()).State.ToFile();
        var file = ConsumerFile.Read(bytes);
        Assert.Equal((8UL, 6UL, 7L, 1UL), (file.LastSent, Assert.Single(file.Pending), file.WaitsBegun[6], file.Redeliveries[6]));
        Assert.Equal(new ConsumerPosition(9, 5, FirstGivenUp: 3), ConsumerPosition.Read(bytes));
    }

    /// <summary>The hash counts, too: nats-server drops a message with a wrong one.</summary>
    [Fact]
    public void AMessage_IsWrittenAsNatsServerDoes()
    {
        var files = Unpack(Bytes(OfNatsServer));
        var backup = new StreamBackupReader(new MemoryStream(Bytes(OfNatsServer)));
        var hash = BlockRecord.HashOf("OLD", block: 1);
        foreach (var message in backup.ReadMessages(first: 1))
        {
            using var written = new MemoryStream();
            NatsBlockFormat.Write(written, message, hash);
            Assert.True(files.AsSpan().IndexOf(written.ToArray()) > 0, Describe(message));
        }
    }

    [Fact]
    public void ABackupFromHere_IsReadAsItWasWritten()
    {
        var stream = new StreamInfo { Shown = new(new StreamConfig { Name = "S" }), Created = Noon, State = new StreamState(), Time = Noon };
        using var backup = new StreamBackupWriter(stream);
        StoredMessage[] messages = [.. Enumerable.Range(1, 100).Select(static i => new StoredMessage((ulong)i * 3, i, $"s.{i}", [], new byte[100_000]))];
        foreach (var message in messages)
        {
            backup.Add(message);
        }

        backup.EndMessages(last: 500, lastTime: 1, isLastThere: false);
        backup.End();
        backup.Output.Position = 0;
        var read = new StreamBackupReader(backup.Output);
        Assert.Equal(("S", Noon, 500UL), (read.Stream!.Name, read.Created, read.LastSequence));
        Assert.Equal(messages.Select(Describe), read.ReadMessages(first: 1).Select(Describe));
    }

    [Fact]
    public void ABackupThatExpandsFarBeyondTheRoom_IsRefusedBeforeItsEnd()
    {
        using var packed = new MemoryStream();
        packed.Write(S2Format.Start);

        // An archive whose first message claims 128 MiB, and breaks off.
        S2Format.Write(packed, [.. "NATSARC1"u8, 1, 2, 1, 0, 0x80, 0x80, 0x80, 0x40, (byte)'s']);
        Assert.Throws<QuotaExceededException>(() => new StreamBackupReader(packed, room: 1_000_000));
    }

    [Fact]
    public void StandIns_TakeThePlacesOfMessagesThatAreGone()
    {
        var standIns = new StandIns();
        StoredMessage[] mixed = [.. standIns.Mix([new(2, 0, "s", [], []), new(4, 0, "s", [], [])], [Gone(1), Gone(2), Gone(3), Gone(5), Gone(5)])];
        Assert.Equal([1UL, 2, 3, 4, 5], mixed.Select(static message => message.Sequence));
        Assert.Equal([standIns.Subject, "s", standIns.Subject, "s", standIns.Subject], mixed.Select(static message => message.Subject));
        Assert.Equal("id", HeaderBlock.FindText(mixed[0].Headers, "Nats-Msg-Id"u8));

        static GoneId Gone(ulong sequence) => new(sequence, 0, [.. "id"u8]);
    }

    /// <summary>Damage in data that the file has twice may change nothing.</summary>
    [Fact]
    public void ADamagedBackup_IsRefused()
    {
        var bytes = Bytes(OfNatsServer);
        var whole = Unpack(bytes);
        for (var at = 10; at < bytes.Length; at += 7)
        {
            byte[] damaged = [.. bytes];
            damaged[at] ^= 0x55;
            try
            {
                Assert.Equal(whole, Unpack(damaged));
            }
            catch (Exception exception) when (exception is InvalidDataException or EndOfStreamException)
            {
                // Nothing else is thrown.
            }
        }
    }

    private static DateTimeOffset Noon { get; } = new(2026, 12, 22, 12, 0, 0, TimeSpan.Zero);

    private static byte[] Bytes(string text) => Convert.FromBase64String(text);

    private static byte[] Unpack(byte[] backup)
    {
        using var files = new MemoryStream();
        using var content = new UnpackedBackup(new MemoryStream(backup), long.MaxValue);
        content.CopyTo(files);
        return files.ToArray();
    }

    private static string Describe(StoredMessage message) =>
        $"{message.Sequence} {message.Subject} {Encoding.UTF8.GetString(message.Payload.AsSpan(0, Math.Min(60, message.Payload.Length)))}";
}
