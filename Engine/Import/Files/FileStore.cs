using Bayou.Import.Cluster;
using Bayou.Import.Encryption;
using Bayou.Import.Subscriptions;
using Bayou.Import.Wire;

namespace Bayou.Import.Files;

/// <summary>Reads a file store, and its Raft log if the server was a node of a cluster.</summary>
internal static class FileStore
{
    private const string ServerFile = "server.dat";
    private const string ClientsFile = "clients.dat";
    private const string SubscriptionsFile = "subs.dat";
    private const byte AddClient = 1;
    private const byte DeleteClient = 2;

    public static bool Exists(string directory) => File.Exists(Path.Combine(directory, ServerFile));

    public static SourceStore Open(string directory, SourceOptions options, Action<Damage> report)
    {
        if (!Directory.Exists(directory))
        {
            throw new SourceException($"{directory} is no directory.");
        }

        var folder = new StoreFolder(directory, new Crc32(options.CrcPolynomial));
        var server = ReadServer(folder, directory);
        var history = ReadHistory(options, server, folder);
        var clients = history?.Clients ?? ReadClients(folder, report);
        var tally = new EncryptionTally();
        return new SourceStore(server, clients, ReadChannels(folder, options.EncryptionKey, history, clients, tally, report), tally)
        {
            RaftPosition = history?.Position,
        };
    }

    private static ServerInfo ReadServer(StoreFolder folder, string directory)
    {
        if (!folder.Exists(ServerFile))
        {
            throw new SourceException($"{directory} is no file store of nats-streaming-server: it has no {ServerFile}.");
        }

        Damage? damage = null;
        using var reader = folder.Open(ServerFile, isTyped: false, found => damage ??= found);
        var server = reader.TryRead(out var record) ? StoreFolder.Parse(ServerInfo.Parser, ServerFile, record, found => damage ??= found) : null;
        return server ?? throw new SourceException(damage is null
            ? $"{ServerFile} is empty: the server never stored anything here."
            : $"{damage}. If the server ran with another polynomial for checksums (file_crc_poly), give the same one here.");
    }

    private static ClusterHistory? ReadHistory(SourceOptions options, ServerInfo server, StoreFolder folder) =>
        (options.RaftLogDirectory, server.NodeId) switch
        {
            (null, "") => null,
            (null, var node) => throw new SourceException(
                $"The store belonged to node {node} of a cluster, whose clients and subscriptions are in its Raft log: give the directory of that log, too "
                    + "(log_path)."),
            (_, "") => throw new SourceException("The store belonged to a server alone, which has no Raft log."),
            var (directory, _) => ClusterHistory.Read(directory, server.ClusterId, options.EncryptionKey.Span, folder.LastIndexed),
        };

    private static List<SourceClient> ReadClients(StoreFolder folder, Action<Damage> report)
    {
        var clients = new SortedDictionary<string, SourceClient>(StringComparer.Ordinal);
        if (!folder.Exists(ClientsFile))
        {
            return [];
        }

        using var reader = folder.Open(ClientsFile, isTyped: true, report);
        while (reader.TryRead(out var record))
        {
            if (record.Type == AddClient && StoreFolder.Parse(ClientInfo.Parser, ClientsFile, record, report) is { } info)
            {
                clients[info.Id] = SourceClient.Of(info);
            }
            else if (record.Type == DeleteClient && StoreFolder.Parse(ClientDelete.Parser, ClientsFile, record, report) is { } deleted)
            {
                clients.Remove(deleted.Id);
            }
            else if (record.Type is not (AddClient or DeleteClient))
            {
                report(new Damage(ClientsFile, record.Offset, $"a record of type {record.Type} is unknown"));
            }
        }

        return [.. clients.Values];
    }

    private static List<SourceChannel> ReadChannels(
        StoreFolder folder, ReadOnlyMemory<byte> key, ClusterHistory? history, IReadOnlyList<SourceClient> clients, EncryptionTally tally,
        Action<Damage> report)
    {
        var connected = clients.Select(client => client.Id).ToHashSet(StringComparer.Ordinal);
        var stored = folder.Channels.ToHashSet(StringComparer.Ordinal);
        return
        [
            .. stored.Concat(history?.Channels ?? []).Distinct().Select(name => new SourceChannel(
                name,
                SubscriptionGroups.Assemble((history?.SubscriptionsOf(name) ?? ReadSubscriptions(folder, name, report)).All, connected),
                damage => stored.Contains(name) ? SliceReader.ReadAll(folder, name, damage) : [],
                key,
                tally)
            {
                Later = history?.Find(name)?.Messages ?? [],
                LastSequence = history?.Find(name)?.LastSequence ?? 0,
                LastOfSnapshot = history?.Find(name)?.LastOfSnapshot ?? 0,
            }),
        ];
    }

    private static SubscriptionRecords ReadSubscriptions(StoreFolder folder, string channel, Action<Damage> report)
    {
        var name = $"{channel}/{SubscriptionsFile}";
        if (!folder.Exists(name))
        {
            return new SubscriptionRecords();
        }

        using var reader = folder.Open(name, isTyped: true, report);
        return SubscriptionFile.Read(reader, name, report);
    }
}
