using Bayou.Import.Encryption;
using Bayou.Import.Files;
using Bayou.Import.Wire;

namespace Bayou.Import;

/// <summary>A store of nats-streaming-server, opened for reading: nothing in it is changed.</summary>
public sealed class SourceStore
{
    private readonly EncryptionTally _tally;

    internal SourceStore(ServerInfo server, IReadOnlyList<SourceClient> clients, IEnumerable<SourceChannel> channels, EncryptionTally tally)
    {
        ClusterId = server.ClusterId;
        NodeId = server.NodeId;
        PublishPrefix = server.Publish;
        Clients = clients;
        Channels = [.. channels.OrderBy(channel => channel.Name, StringComparer.Ordinal)];
        _tally = tally;
    }

    /// <summary>The streaming cluster's id, which clients name.</summary>
    public string ClusterId { get; }

    /// <summary>The node of a cluster that the store belonged to; empty for a server alone.</summary>
    public string NodeId { get; }

    /// <summary>Subject that clients publish to, without the channel; very old stores have another one than today's servers.</summary>
    public string PublishPrefix { get; }

    /// <summary>The last position of the Raft log, as text; null if no log was read.</summary>
    public string? RaftPosition { get; internal init; }

    /// <summary>Clients that were connected.</summary>
    public IReadOnlyList<SourceClient> Clients { get; }

    /// <summary>In ordinal order of their names.</summary>
    public IReadOnlyList<SourceChannel> Channels { get; }

    /// <summary>Messages decrypted so far.</summary>
    public int DecryptedCount => _tally.Opened;

    /// <summary>Encrypted messages read so far that could not be decrypted, because the key is missing or wrong.</summary>
    public int StillEncryptedCount => _tally.Closed;

    /// <summary>Whether there is a store of nats-streaming-server.</summary>
    public static bool Exists(string directory) => FileStore.Exists(directory);

    /// <summary>Reads everything but the messages. <paramref name="report"/> is called for each place that cannot be read.</summary>
    /// <exception cref="SourceException">There is no store, or it cannot be read with these options.</exception>
    public static SourceStore Open(SourceOptions options, Action<Damage> report) => FileStore.Open(options.Directory, options, report);
}

/// <summary>Which store is read, and what must be known to read it.</summary>
public sealed record SourceOptions
{
    /// <summary>A file store's directory: <c>dir</c> in the server's configuration.</summary>
    public required string Directory { get; init; }

    /// <summary>The directory of the node's Raft log, if the server was part of a cluster; otherwise null.</summary>
    public string? RaftLogDirectory { get; init; }

    /// <summary>Polynomial of the records' checksums, reversed (<c>file_crc_poly</c>). Default: IEEE.</summary>
    public uint CrcPolynomial { get; init; } = Crc32.IeeePolynomial;

    /// <summary>The key that payloads were encrypted with, as it was given to the server; empty for none.</summary>
    public ReadOnlyMemory<byte> EncryptionKey { get; init; }
}
