using System.Formats.Tar;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Backups;

/// <summary>
/// Reads a backup made by Bayou or by nats-server. The backup is read twice, because nats-server records a deletion after the message that it deletes.
/// </summary>
internal sealed class StreamBackupReader : IDisposable
{
    /// <summary>A generous limit: real message files have a few MiB.</summary>
    private const int MaxFileBytes = 256 * 1024 * 1024;

    private readonly FileStream _files = TemporaryFile.Create();
    private readonly HashSet<ulong> _erased = [];

    /// <exception cref="InvalidDataException">The data is not a valid backup.</exception>
    public StreamBackupReader(Stream backup)
    {
        S2Format.Read(backup, _files);
        foreach (var (name, content) in Files())
        {
            if (name == "meta.inf")
            {
                Stream = ReadDescription<StreamConfig>(content, out var created);
                Created = created;
            }
            else if (name == ArchivedChannel.File)
            {
                Channel = ApiJson.TryRead<ArchivedChannel>(content, out var channel) ? channel : throw new InvalidDataException("the channel is damaged");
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
        }

        LastSequence = Math.Max(LastSequence, _erased.Append(0ul).Max());
        if (Channel is null && Stream?.Metadata?.GetValueOrDefault(ChannelWishes.Channel) is { } known)
        {
            // The backup comes from a version that did not save durables, or from a nats-server that the channel was moved to.
            Channel = new ArchivedChannel { Name = known };
        }
    }

    public StreamConfig? Stream { get; }

    public DateTimeOffset Created { get; }

    /// <summary>The stream's NATS Streaming channel; null if the stream is not such a channel.</summary>
    public ArchivedChannel? Channel { get; }

    /// <summary>The highest sequence that the stream ever had, as far as the backup knows.</summary>
    public ulong LastSequence { get; }

    public Dictionary<string, ArchivedConsumer> Consumers { get; } = new(StringComparer.Ordinal);

    /// <summary>Reads the messages from a sequence on, in order, one array per block file.</summary>
    public IEnumerable<StoredMessage[]> ReadMessages(ulong first)
    {
        foreach (var (name, content) in Files())
        {
            if (IsBlock(name))
            {
                yield return [.. NatsBlockFormat.Read(content, []).Where(message => message.Sequence >= first && !_erased.Contains(message.Sequence))];
            }
        }
    }

    public void Dispose() => _files.Dispose();

    private static bool IsBlock(string name) => name.StartsWith("msgs/", StringComparison.Ordinal) && name.EndsWith(".blk", StringComparison.Ordinal);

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

    private void AddConsumer(string[] path, byte[] content)
    {
        var name = path.Length == 3 ? path[1] : throw new InvalidDataException("there is a file that does not belong there");
        var consumer = Consumers.GetValueOrDefault(name) ?? new ArchivedConsumer(new(), default, default);
        Consumers[name] = path[2] switch
        {
            "meta.inf" => consumer with { Config = ReadConsumer(content, out var created), Created = created },
            "o.dat" => consumer with { Position = ConsumerPosition.Read(content) },
            _ => consumer,
        };
    }

    private IEnumerable<(string Name, byte[] Content)> Files()
    {
        _files.Position = 0;
        using var tar = new TarReader(_files, leaveOpen: true);
        while (tar.GetNextEntry() is { } entry)
        {
            var content = new byte[entry.Length <= MaxFileBytes ? entry.Length : throw new InvalidDataException($"{entry.Name} is too large")];
            entry.DataStream?.ReadExactly(content);
            yield return (entry.Name, content);
        }
    }
}

/// <summary>A NATS Streaming channel in the backup of its stream. nats-server ignores this file.</summary>
internal sealed record ArchivedChannel
{
    public const string File = "channel.json";

    public string Name { get; init => field = value ?? ""; } = "";

    /// <inheritdoc cref="StreamSettings.IsCapturing"/>
    public bool IsCapturing { get; init; }

    public MirroredDurable[] Durables { get; init => field = value ?? []; } = [];
}

/// <summary>A consumer in a backup.</summary>
internal sealed record ArchivedConsumer(ConsumerConfig Config, DateTimeOffset Created, ConsumerPosition Position);

/// <summary>The creation time, which a <c>meta.inf</c> file holds beside the configuration.</summary>
internal sealed record CreationTime
{
    [JsonPropertyName("Created")]
    public DateTimeOffset Created { get; init; }
}
