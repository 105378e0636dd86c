using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Import.Blocks;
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
            .. Entry("s.a", 3, "NATS/1.0\r\n\r\n", "three"), .. Entry("s.b", 7, "", "seven"),
        ];
        var backup = new StreamBackupReader(Packed([.. entries, .. Entry("", 0, "", "")]));
        Assert.Equal((9UL, new ConsumerPosition(1, 3)), (backup.LastSequence, backup.Consumers["c"].Position));
        Assert.Equal(["3 s.a three", "7 s.b seven"], backup.ReadMessages(first: 1).Select(Describe));
        Assert.Throws<InvalidDataException>(() => new StreamBackupReader(Packed(entries)));

        // All numbers are below 128, and take one byte.
        static byte[] Entry(string name, byte sequence, string headers, string payload) =>
            [(byte)name.Length, 2, sequence, (byte)headers.Length, (byte)payload.Length, .. Encoding.ASCII.GetBytes(name + headers + payload)];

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
