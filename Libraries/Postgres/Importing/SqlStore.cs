using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Import;
using Bayou.Import.Encryption;
using Bayou.Import.Files;
using Bayou.Import.Subscriptions;
using Bayou.Import.Wire;
using Google.Protobuf;
using Npgsql;

namespace Bayou.Postgres.Importing;

/// <summary>Reads a SQL store. Its rows hold the same protobuf messages as the records of a file store.</summary>
internal sealed partial class SqlStore
{
    private const int KnownVersion = 1;

    private readonly SqlDatabase _database;
    private readonly Action<Damage> _report;

    private SqlStore(SqlDatabase database, Action<Damage> report) => (_database, _report) = (database, report);

    public static bool Exists(string source)
    {
        var database = new SqlDatabase(SqlSource.ToConnectionString(source));
        return database.Query("SELECT to_regclass('ServerInfo') IS NOT NULL", static row => row.GetBoolean(0)).Single()
            && database.Query("SELECT EXISTS (SELECT FROM ServerInfo)", static row => row.GetBoolean(0)).Single();
    }

    public static SourceStore Open(string source, ReadOnlyMemory<byte> key, Action<Damage> report)
    {
        var store = new SqlStore(new SqlDatabase(SqlSource.ToConnectionString(source)), report);
        var server = store.ReadServer();
        var clients = store.ReadClients();
        var tally = new EncryptionTally();
        return new SourceStore(server, clients, store.ReadChannels(key, clients, tally), tally);
    }

    private static ulong ReadSequence(NpgsqlDataReader row, int column) => row.IsDBNull(column) ? 0 : (ulong)row.GetInt64(column);

    private static byte[] ReadBytes(NpgsqlDataReader row, int column) => row.IsDBNull(column) ? [] : row.GetFieldValue<byte[]>(column);

    private ServerInfo ReadServer()
    {
        var rows =
            _database.Query("SELECT version, proto FROM ServerInfo WHERE uniquerow = 1", static row => (Version: row.GetInt32(0), Bytes: ReadBytes(row, 1)))
                .ToList();
        if (rows is not [var (version, bytes)])
        {
            throw new SourceException("The tables are empty: the server never stored anything in this database.");
        }

        if (version != KnownVersion)
        {
            throw new SourceException($"The database holds a store of version {version}, and only version {KnownVersion} is known.");
        }

        var server = Parse(ServerInfo.Parser, "ServerInfo", 1, bytes) ?? throw new SourceException("What the database says of its server cannot be read.");
        return server.NodeId.Length == 0 ? server : throw new SourceException(
            $"The store belonged to node {server.NodeId} of a cluster, whose clients and subscriptions are in its Raft log. That can be imported with a "
                + "file store only.");
    }

    private List<SourceClient> ReadClients() =>
    [
        .. _database.Query(
            "SELECT id, hbinbox, proto FROM Clients ORDER BY id",
            static row => (Id: row.GetString(0), Inbox: row.IsDBNull(1) ? string.Empty : row.GetString(1), Bytes: ReadBytes(row, 2)))

            // Servers before 0.10 wrote only the first two columns.
            .Select((client, index) => client.Bytes.Length == 0
                ? new ClientInfo { Id = client.Id, HeartbeatInbox = client.Inbox }
                : Parse(ClientInfo.Parser, "Clients", index, client.Bytes))
            .OfType<ClientInfo>()
            .Select(SourceClient.Of),
    ];

    private List<SourceChannel> ReadChannels(ReadOnlyMemory<byte> key, IReadOnlyList<SourceClient> clients, EncryptionTally tally)
    {
        var connected = clients.Select(client => client.Id).ToHashSet(StringComparer.Ordinal);
        var subscriptions = ReadSubscriptions();
        return
        [
            .. _database.Query(
                "SELECT id, name, maxseq FROM Channels WHERE NOT deleted",
                row => (Id: row.GetInt32(0), Name: row.GetString(1), Last: ReadSequence(row, 2)))
            .Select(channel => new SourceChannel(
                channel.Name,
                SubscriptionGroups.Assemble(subscriptions[channel.Id], connected),
                report => ReadMessages(channel.Id, channel.Name, report),
                key,
                tally)
            {
                LastSequence = channel.Last,
                IsInDatabase = true,
            }),
        ];
    }

    private IEnumerable<(MsgProto Message, string Place, long Offset)> ReadMessages(int channel, string name, Action<Damage> report)
    {
        var place = $"Messages of {name}";
        foreach (
            var (sequence, bytes) in _database.Query("SELECT seq, data FROM Messages WHERE id = $1 ORDER BY seq", row => (row.GetInt64(0), ReadBytes(row, 1)),
                channel))
        {
            if (StoreFolder.Parse(MsgProto.Parser, place, new StoredRecord(sequence, 0, bytes), report) is { } message)
            {
                yield return (message, place, sequence);
            }
        }
    }

    private ILookup<int, StoredSubscription> ReadSubscriptions()
    {
        var found = new Dictionary<long, (int Channel, StoredSubscription Subscription)>();
        var rows = _database.Query(
            "SELECT id, subid, lastsent, proto FROM Subscriptions WHERE NOT deleted AND proto IS NOT NULL ORDER BY subid",
            static row => (Channel: row.GetInt32(0), Id: row.GetInt64(1), LastSent: ReadSequence(row, 2), Bytes: ReadBytes(row, 3)));
        foreach (var (channel, id, lastSent, bytes) in rows)
        {
            if (Parse(SubState.Parser, "Subscriptions", id, bytes) is { } state)
            {
                state.LastSent = Math.Max(state.LastSent, lastSent);
                found.Add(id, (channel, new StoredSubscription(state)));
            }
        }

        ReadPending(found);
        return found.Values.ToLookup(entry => entry.Channel, entry => entry.Subscription);
    }

    /// <summary>
    /// Reads the pending messages. A row holds one sent message or, if the server batched its writes, lists of the messages sent and acknowledged since the
    /// previous row.
    /// </summary>
    private void ReadPending(Dictionary<long, (int Channel, StoredSubscription Subscription)> subscriptions)
    {
        var rows = _database.Query(
            """SELECT subid, seq, lastsent, pending, acks FROM SubsPending ORDER BY subid, "row" """,
            static row =>
                (Id: row.GetInt64(0), Sent: ReadSequence(row, 1), LastSent: ReadSequence(row, 2), Pending: ReadBytes(row, 3), Acknowledged: ReadBytes(row, 4)));
        foreach (var row in rows)
        {
            if (!subscriptions.TryGetValue(row.Id, out var entry))
            {
                continue;
            }

            var subscription = entry.Subscription;
            subscription.State.LastSent = Math.Max(subscription.State.LastSent, Math.Max(row.Sent, row.LastSent));
            subscription.Pending.UnionWith(row.Sent > 0 ? [row.Sent] : ReadSequences(row.Id, row.Pending));
            subscription.Pending.ExceptWith(ReadSequences(row.Id, row.Acknowledged));
        }
    }

    private ulong[] ReadSequences(long subscription, byte[] json)
    {
        try
        {
            return json.Length == 0 ? [] : JsonSerializer.Deserialize(json, SequenceJson.Default.UInt64Array) ?? [];
        }
        catch (JsonException exception)
        {
            _report(new Damage("SubsPending", subscription, $"the list of sequences cannot be read: {exception.Message}"));
            return [];
        }
    }

    private T? Parse<T>(MessageParser<T> parser, string table, long row, byte[] bytes)
        where T : class, IMessage<T> => StoreFolder.Parse(parser, table, new StoredRecord(row, 0, bytes), _report);

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(ulong[]))]
    private sealed partial class SequenceJson : JsonSerializerContext;
}
