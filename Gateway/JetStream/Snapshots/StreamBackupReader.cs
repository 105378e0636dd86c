using System.Formats.Tar;
using System.Text.Json;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Reads a backup made by Bayou or by nats-server: a tar file of its store, or from 2.15 on an archive. The backup is read twice, so that a damaged one is
/// refused before anything is restored, and because the store records a deletion after the message that it deletes.
/// </summary>
internal sealed class StreamBackupReader
{
    /// <summary>A generous limit: real message files have a few MiB.</summary>
    private const int MaxFileBytes = 256 * 1024 * 1024;

    /// <summary>Beside its messages a backup has descriptions, and nats-server's has deleted messages: up to as many as are left, and this much more.</summary>
    private const long OverheadBytes = 16 * 1024 * 1024;

    /// <summary>The descriptions of all consumers stay in memory until the restore ends.</summary>
    private const long MaxConsumerBytes = 256 * 1024 * 1024;

    private readonly Stream _backup;
    private readonly long _maxBytes;
    private readonly HashSet<ulong> _erased = [];
    private readonly SnapshotIndex _index = new();
    private readonly bool _isArchive;
    private long _consumerBytes;

    /// <param name="backup">The backup as it was sent, which must stay open.</param>
    /// <param name="room">Bytes that its messages may take.</param>
    /// <exception cref="InvalidDataException">The data is not a valid backup.</exception>
    /// <exception cref="QuotaExceededException">It expands to far more than <paramref name="room"/>.</exception>
    public StreamBackupReader(Stream backup, long room = long.MaxValue)
    {
        (_backup, _maxBytes) = (backup, long.CreateSaturating((2 * (Int128)room) + OverheadBytes));
        using (var start = Unpack())
        {
            _isArchive = ArchiveFormat.IsOne(start);
        }

        if (_isArchive)
        {
            LastSequence = ReadArchive();
            return;
        }

        foreach (var (name, content) in Files())
        {
            if (name == "meta.inf")
            {
                Stream = ReadDescription<StreamConfig>(content, out var created);
                Created = created;
            }
            else if (name == ArchivedChannel.File)
            {
                Channel = ApiJson.TryRead<ArchivedChannel>(content, out var channel) && Array.TrueForAll(channel.Durables, static one => one is not null)
                    ? channel
                    : throw new InvalidDataException("the channel is damaged");
            }
            else if (name == ArchivedMemory.File)
            {
                Memory = ApiJson.TryRead<ArchivedMemory>(content, out var memory) && memory.IsValid ? memory : throw ArchivedMemory.Damaged();
            }
            else if (name.StartsWith("obs/", StringComparison.Ordinal))
            {
                AddConsumer(name.Split('/'), content);
            }
            else if (IsBlock(name))
            {
                foreach (var message in NatsBlockFormat.Read(content, _erased))
                {
                    LastSequence = Math.Max(LastSequence, message.Sequence);
                }
            }
            else
            {
                _index.Add(name, content, Stream?.Name ?? string.Empty);
            }
        }

        LastSequence = Math.Max(LastSequence, _erased.Append(0ul).Max());
        _index.Compare(LastSequence, Blocks(), LimitsOf(Stream ?? new()));
        if (Channel is null && Stream?.Metadata?.GetValueOrDefault(ChannelMetadataKeys.Channel) is { } known)
        {
            // The backup comes from a version that did not save durables, or from a nats-server that the channel was moved to.
            Channel = new ArchivedChannel { Name = known };
        }
    }

    public StreamConfig? Stream { get; }

    /// <summary>When the stream was created; null if the backup does not say.</summary>
    public DateTimeOffset? Created { get; }

    /// <summary>The stream's NATS Streaming channel; null if the stream is not such a channel.</summary>
    public ArchivedChannel? Channel { get; }

    /// <summary>The state of the stream beside its messages; null for a backup of nats-server, or of an earlier version.</summary>
    public ArchivedMemory? Memory { get; }

    /// <summary>The highest sequence that the stream ever had, as far as the backup knows.</summary>
    public ulong LastSequence { get; }

    public Dictionary<string, ArchivedConsumer> Consumers { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether this can be the backup of a stream. An archive has no configuration, and fits any name.</summary>
    public bool IsOf(string stream) => _isArchive || Stream?.Name == stream;

    /// <summary>Reads the messages from a sequence on, in order.</summary>
    public IEnumerable<StoredMessage> ReadMessages(ulong first) => (_isArchive
        ? Entries().Where(static entry => entry.Sequence > 0)
            .Select(static entry => new StoredMessage(entry.Sequence, entry.Timestamp, "", entry.Headers, entry.Payload).WithSubject(entry.RawName))
        : Blocks().SelectMany(file => ReadBlock(file.Name, file.Content)))
        .Where(message => message.Sequence >= first && !_erased.Contains(message.Sequence));

    /// <summary>Changes the progress that nats-server has saved for the consumers of a work queue: see <see cref="PassedJobs"/>.</summary>
    public void HandOverJobs()
    {
        var saved = Consumers.Where(static one => ConsumerFile.IsOne(one.Value.Progress))
            .Select(static one => (Name: one.Key, Consumer: one.Value, File: ConsumerFile.Read(one.Value.Progress))).ToList();
        if (new PassedJobs([.. saved.Select(static one => (one.Consumer.Config.Filters, one.File))]) is { MayExist: true } jobs)
        {
            foreach (var message in ReadMessages(first: 0))
            {
                jobs.Note(message.Sequence, message.EncodeSubject());
            }

            saved.ForEach(one => Consumers[one.Name] = one.Consumer with { Progress = one.File.Write() });
        }
    }

    /// <summary>Bytes that the messages from a sequence on count against limits.</summary>
    public long Measure(ulong first) => ReadMessages(first).Sum(static message => (long)NatsBlockFormat.SizeOf(message));

    /// <summary>Reads the ids of the messages that were gone when the backup was made, in order.</summary>
    public IEnumerable<GoneId> ReadGoneIds() => Memory is null ? []
        : Files().Where(static file => file.Name.StartsWith(ArchivedIds.Folder, StringComparison.Ordinal)).SelectMany(
            static file => ApiJson.TryRead<ArchivedIds>(file.Content, out var read) && read.IsValid ? read.Ids : throw ArchivedMemory.Damaged());

    private static bool IsBlock(string name) => name.StartsWith("msgs/", StringComparison.Ordinal) && name.EndsWith(".blk", StringComparison.Ordinal);

    private static SnapshotLimits LimitsOf(StreamConfig config) => new(
        config.MaxMessagesPerSubject, config.AllowRollup, DropsOldest: config.Discard != DiscardPolicy.New && (config.MaxMessages > 0 || config.MaxBytes > 0));

    private static T ReadDescription<T>(byte[] content, out DateTimeOffset created)
        where T : class, new()
    {
        if (!ApiJson.TryRead<T>(content, out var description) || !ApiJson.TryRead<CreationTime>(content, out var head))
        {
            throw new InvalidDataException("a description is damaged");
        }

        created = head.Created;
        return description;
    }

    /// <summary>
    /// Reads a consumer's configuration. The file has the consumer's own <c>Name</c> beside the configuration's optional <c>name</c>; a durable keeps a name
    /// only if its client set one.
    /// </summary>
    private static ConsumerConfig ReadConsumer(byte[] content, out DateTimeOffset created)
    {
        var config = ReadDescription<ConsumerConfig>(content, out created);
        return JsonElement.Parse(content).TryGetProperty("name", out _) || config.DurableName is null ? config : config with { Name = null };
    }

    /// <summary>Reads the consumers of an archive, and returns the last sequence.</summary>
    private ulong ReadArchive()
    {
        var (last, newest) = (0UL, 0UL);
        foreach (var entry in Entries())
        {
            if (entry.Sequence > 0)
            {
                newest = entry.Sequence > newest ? entry.Sequence : throw new InvalidDataException("the messages are out of order");
            }
            else if (entry.Name == "state.json")
            {
                last = ReadDescription<StreamState>(entry.Payload, out _).LastSequence;
            }
            else if (entry.Name.Split('/') is ["consumers", var name])
            {
                CountConsumer(name, entry.Payload);
                var consumer = ReadDescription<ArchiveConsumer>(entry.Payload, out _);
                var (created, file) = (UnixTime.FromNanoseconds(entry.Timestamp), consumer.State.ToFile());
                Consumers[name] = new ArchivedConsumer(consumer.Config, created, ConsumerPosition.Read(file)) { Progress = file };
            }
        }

        return Math.Max(last, newest);
    }

    private void AddConsumer(string[] path, byte[] content)
    {
        var name = path.Length == 3 ? path[1] : throw new InvalidDataException("there is a file that does not belong there");
        CountConsumer(name, content);
        var consumer = Consumers.GetValueOrDefault(name) ?? new ArchivedConsumer(new(), default, default);
        Consumers[name] = path[2] switch
        {
            "meta.inf" => consumer with { Config = ReadConsumer(content, out var created), Created = created },
            "o.dat" => consumer with { Position = ConsumerPosition.Read(content), Progress = consumer.Progress ?? content },
            ArchivedConsumer.ProgressFile => consumer with { Progress = content },
            _ => consumer,
        };
    }

    private void CountConsumer(string name, byte[] content)
    {
        const int EntryBytes = 256;
        if ((_consumerBytes += EntryBytes + name.Length + content.Length) > MaxConsumerBytes)
        {
            throw new InvalidDataException($"the consumers take more than {MaxConsumerBytes} bytes");
        }
    }

    private IEnumerable<StoredMessage> ReadBlock(string name, byte[] content)
    {
        var isDeleted = _index.FindDeleted(name);
        return NatsBlockFormat.Read(content, []).Where(message => !isDeleted(message.Sequence));
    }

    private IEnumerable<(string Name, byte[] Content)> Blocks() => Files().Where(static file => IsBlock(file.Name));

    private UnpackedBackup Unpack() => new(_backup, _maxBytes);

    private IEnumerable<ArchiveEntry> Entries()
    {
        using var content = Unpack();
        foreach (var entry in ArchiveFormat.Read(content))
        {
            yield return entry;
        }
    }

    private IEnumerable<(string Name, byte[] Content)> Files()
    {
        using var files = Unpack();
        using var tar = new TarReader(files, leaveOpen: true);
        while (tar.GetNextEntry() is { } entry)
        {
            var content = new byte[files.Allow(entry.Length) <= MaxFileBytes ? entry.Length : throw new InvalidDataException($"{entry.Name} is too large")];
            entry.DataStream?.ReadExactly(content);
            yield return (entry.Name, content);
        }
    }
}

/// <summary>A consumer in a backup.</summary>
internal sealed record ArchivedConsumer(ConsumerConfig Config, DateTimeOffset Created, ConsumerPosition Position)
{
    /// <summary>The file with a consumer's progress in Bayou's own format. nats-server and earlier versions ignore it.</summary>
    public const string ProgressFile = "progress.dat";

    /// <inheritdoc cref="ConsumerSettings.StartProgress"/>
    public byte[]? Progress { get; init; }
}
