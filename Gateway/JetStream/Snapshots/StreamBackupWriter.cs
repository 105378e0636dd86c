using System.Formats.Tar;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Writes a stream's backup in nats-server's format: the files of its store, packed by tar and framed as <see cref="S2Format"/>. The caller keeps draining the
/// output, so that only one message file is in memory.
/// </summary>
internal sealed class StreamBackupWriter : IDisposable
{
    /// <summary>Size at which a message file is closed.</summary>
    private const int TargetBytes = 4 * 1024 * 1024;

    /// <summary>A longer name of a file needs an extended header.</summary>
    private const int LongestPlainName = 100;

    private readonly string _stream;
    private readonly bool _keepsAcknowledged;
    private readonly bool _hasSources;
    private readonly MemoryStream _files = new();
    private readonly TarWriter _tar;
    private readonly MemoryStream _block = new();
    private int _blockCount = 1;
    private int _idsCount;
    private HighwayHash _hash;

    /// <summary>The last message whose header names the identity of its origin, as nats-server writes it from 2.15 on; 0 for none.</summary>
    private ulong _lastIdentified;

    public StreamBackupWriter(StreamInfo stream)
    {
        _stream = stream.Config.Name;
        _keepsAcknowledged = stream.Config.Retention == RetentionPolicy.Limits;
        _hasSources = stream.Config.Mirror is null && stream.Config.Origins.Count > 0;
        _tar = new TarWriter(_files, TarEntryFormat.Pax, leaveOpen: true);
        _hash = BlockRecord.HashOf(_stream, _blockCount);
        Output.Write(S2Format.Start);
        AddDescription("", _stream, HeadOf(stream.Created), ApiJson.Write(stream.Config with { IsShown = false }));
    }

    /// <summary>Output of the writer.</summary>
    public MemoryStream Output { get; } = new();

    public void Add(StoredMessage message)
    {
        NatsBlockFormat.Write(_block, message, _hash);
        if (_hasSources && HeaderBlock.FindText(message.Headers, "Nats-Stream-Source"u8).AsSpan().Count(' ') >= 5)
        {
            _lastIdentified = message.Sequence;
        }

        if (_block.Length >= TargetBytes)
        {
            EndBlock();
        }
    }

    /// <summary>Ends the messages. If the stream's last message is gone, an erased record keeps its sequence.</summary>
    public void EndMessages(ulong last, long lastTime, bool isLastThere)
    {
        if (!isLastThere && last > 0)
        {
            NatsBlockFormat.WriteErased(_block, last, lastTime, _hash);
        }

        if (_block.Length > 0)
        {
            EndBlock();
        }
    }

    public void Add(ConsumerInfo consumer)
    {
        var folder = $"obs/{consumer.Name}/";
        var head = $"""{HeadOf(consumer.Created)}"Name":{JsonValue.Create(consumer.Name).ToJsonString()},""";
        AddDescription(folder, $"{_stream}/{consumer.Name}", head, ApiJson.Write(consumer.Config with { IsShown = false }));
        var position = _keepsAcknowledged ? consumer.Position with { FirstGivenUp = 0 } : consumer.Position;
        Add(folder + "o.dat", ConsumerPosition.Write(position, consumer.EarlierPending ?? []));
        if (consumer.Progress is { } progress)
        {
            Add(folder + ArchivedConsumer.ProgressFile, progress);
        }
    }

    public void Add(ArchivedChannel channel) => Add(ArchivedChannel.File, ApiJson.Write(channel));

    /// <summary>
    /// Called after the messages. The identity of an origin is a hash of its creation time, whose last two digits are lost here. So nats-server would take it
    /// for a new stream and copy all of it again, unless it gets positions without identities. An origin that is lost keeps the identity in its headers.
    /// </summary>
    public void Add(ArchivedMemory memory)
    {
        Add(ArchivedMemory.File, ApiJson.Write(memory));
        if (_lastIdentified > 0)
        {
            var positions = memory.Sources.Where(place => place.Sequence > 0 && OriginGroups.IsKnownPosition(place.Source, memory.Sources));
            Add(SavedSources.File, SavedSources.Write(_lastIdentified + 1, [.. positions.Select(static place => (place.Source, place.Sequence))]));
        }
    }

    public void Add(ArchivedIds ids) => Add(string.Create(CultureInfo.InvariantCulture, $"{ArchivedIds.Folder}{++_idsCount}.json"), ApiJson.Write(ids));

    public void End()
    {
        _tar.Dispose();
        Frame();
    }

    public void Dispose() => _tar.Dispose();

    private void EndBlock()
    {
        Add(string.Create(CultureInfo.InvariantCulture, $"msgs/{_blockCount}.blk"), _block.ToArray());
        _block.SetLength(0);
        _hash = BlockRecord.HashOf(_stream, ++_blockCount);
    }

    /// <summary>Begins a description with what nats-server writes before the configuration.</summary>
    private static string HeadOf(DateTimeOffset created) => $$"""{"Created":"{{created.UtcDateTime:O}}",""";

    private void AddDescription(string folder, string name, string head, byte[] config)
    {
        byte[] description = [.. Encoding.UTF8.GetBytes(head), .. config.AsSpan(1)];
        Add(folder + "meta.inf", description);
        var sum = BitConverter.GetBytes(new HighwayHash(name).Compute(description));
        Add(folder + "meta.sum", Encoding.ASCII.GetBytes(Convert.ToHexStringLower(sum)));
    }

    private void Add(string name, byte[] content)
    {
        // The runtime writes the process id into each extended header, and the time of day where none is given. A simulation could repeat neither.
        TarEntry entry = name.Length <= LongestPlainName && Ascii.IsValid(name)
            ? new UstarTarEntry(TarEntryType.RegularFile, name)
            : new PaxTarEntry(TarEntryType.RegularFile, name);
        (entry.ModificationTime, entry.DataStream) = (DateTimeOffset.UnixEpoch, new MemoryStream(content));
        _tar.WriteEntry(entry);
        Frame();
    }

    private void Frame()
    {
        S2Format.Write(Output, _files.GetBuffer().AsSpan(0, (int)_files.Length));
        _files.SetLength(0);
    }
}
