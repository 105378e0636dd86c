using System.Security.Cryptography;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Records.Encryption;
using Google.Protobuf;

namespace Bayou.Unit.Silo;

/// <summary>A backup that a test puts together, as a file or as a generation. Each message counts 100 bytes.</summary>
internal sealed class SampleBackup
{
    private readonly List<(SavedChannel Channel, byte[] Messages)> _channels = [];

    public BackupHead Head { get; } = new() { Id = "test-cluster", Level = 2 };

    public static StreamSettings Stream(string name) => new() { Name = name, Channel = StreamChannels.ChannelOf(name), Subjects = [name], Replicas = 1 };

    /// <summary>Adds a stream, or without settings a channel, with one message for each age and cipher.</summary>
    public SampleBackup Add(StreamSettings? stream, params (TimeSpan Age, PayloadCipher? Cipher)[] messages)
    {
        var (name, bytes, last) = (stream?.Channel ?? "orders", new List<byte>(), 0UL);
        foreach (var (age, cipher) in messages)
        {
            var builder = new RecordBatchBuilder(RecordEncryption.OfPayloads(cipher));
            builder.Add(NewRecord.Of(stream is null ? [] : "s"u8, [], [], [], "payload"u8));
            var batch = builder.Build(producerId: 0, batchNumber: 0);
            RecordBatchStamp.Apply(batch, ++last, UnixTime.ToNanoseconds(DateTimeOffset.UtcNow - age), term: 1, accountedBytes: 100);
            bytes.AddRange(batch.Span);
        }

        var channel = new BackedUpChannel(name, new(new GroupId(9), [], [], Wanted: 1) { Stream = stream }).ToRecord();
        channel.State = new ChannelState { Name = name, FirstSequence = 1, LastSequence = last, NextNumber = 1, Bytes = 100 * last }.ToByteString();
        _channels.Add((channel, [.. bytes]));
        return this;
    }

    /// <summary>Writes a file or, with the name of a generation, adds that to a directory.</summary>
    public async Task SaveAsync(string path, string? generation)
    {
        var content = new Generation { Head = Head };
        foreach (var (channel, messages) in _channels)
        {
            var piece = new Piece { Hash = ByteString.CopyFrom(SHA256.HashData(messages)), Bytes = (uint)messages.Length };
            content.Channels.Add(new SavedChannel(channel) { Pieces = { piece } });
            if (generation is not null)
            {
                Write(Path.Combine(path, BackupRepository.PathOf(piece)), messages);
            }
        }

        if (generation is not null)
        {
            Write(Path.Combine(path, "generations", generation), [.. content.ToByteArray(), .. SHA256.HashData(content.ToByteArray())]);
            return;
        }

        await using var file = File.Create(path);
        var saved = new SavedGeneration((channel, _) => Task.FromResult(_channels.Find(one => one.Channel.Name == channel.Name).Messages), "file", content);
        await saved.WriteAsync(file, isStateFirst: false, CancellationToken.None);
    }

    private static void Write(string path, byte[] bytes)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, bytes);
    }
}
