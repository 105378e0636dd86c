using System.Text.Json;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>The streams and consumers that exist in a cluster, as the log of its metadata says. A folder that the log does not name is a leftover.</summary>
internal sealed class Assignments
{
    private const int MaxSnapshotBytes = 1 << 30;
    private const int MaxConsumerBytes = 16 << 20;

    private readonly SortedDictionary<string, AssignedStream> _streams = new(StringComparer.Ordinal);
    private readonly HashSet<string> _removed = new(StringComparer.Ordinal);
    private byte[]? _expanded;

    public IEnumerable<AssignedStream> Streams => _streams.Values;

    public bool Has(string account, string stream) => _streams.ContainsKey(KeyOf(account, stream));

    /// <summary>Whether the log shows the deletion of a stream. Those before its snapshot have left no trace.</summary>
    public bool HasRemoved(string account, string stream) => _removed.Contains(KeyOf(account, stream));

    /// <exception cref="InvalidDataException">The entry is malformed, or of an unknown kind.</exception>
    public void Apply(LogEntry entry)
    {
        if (entry.IsSnapshot)
        {
            Restore(entry.Data);
            return;
        }

        var fields = Json.Parse(entry.Operation == Operation.AssignCompressedConsumer ? Expand(entry.Body) : entry.Body);
        var ofStream = KeyOf(AccountOf(fields), fields.Field("stream").Text("name"));
        var owner = _streams.GetValueOrDefault(KeyOf(AccountOf(fields), fields.Text("stream")));
        switch (entry.Operation)
        {
            case Operation.AssignStream:
            case Operation.UpdateStream when _streams.ContainsKey(ofStream):
                Put(fields);
                break;
            case Operation.UpdateStream:
                break;
            case Operation.RemoveStream:
                _streams.Remove(ofStream);
                _removed.Add(ofStream);
                break;
            case Operation.AssignConsumer or Operation.AssignCompressedConsumer:
                owner?.Consumers[fields.Text("name")] = Assignment.Of(fields, "consumer");
                break;
            case Operation.RemoveConsumer when owner is not null && owner.Consumers.TryGetValue(fields.Text("name"), out var consumer):
                // A removal that names another group is late, and meant an earlier consumer of that name.
                if (fields.Field("group").Text("name") is var group && (group.Length == 0 || group == consumer.Group))
                {
                    owner.Consumers.Remove(fields.Text("name"));
                }

                break;
            case Operation.RemoveConsumer:
                break;
            default:
                throw entry.Unknown();
        }
    }

    private static string KeyOf(string account, string stream) => $"{account}/{stream}";

    /// <summary>A request may have come from another account, through an import.</summary>
    private static string AccountOf(JsonElement fields) =>
        fields.Field("client").Text("svc") is { Length: > 0 } service ? service : fields.Field("client").Text("acc");

    private ReadOnlySpan<byte> Expand(ReadOnlySpan<byte> frames)
    {
        _expanded ??= GC.AllocateUninitializedArray<byte>(MaxConsumerBytes);
        return _expanded.AsSpan(0, S2Format.Expand(frames, _expanded));
    }

    private void Restore(byte[] snapshot)
    {
        _streams.Clear();
        var limit = (int)Math.Min(MaxSnapshotBytes, MaxConsumerBytes + (1000L * snapshot.Length));
        foreach (var fields in snapshot.Length == 0 ? [] : Json.Parse(S2Format.Decode(snapshot, limit), JsonValueKind.Array).Items())
        {
            var stream = Put(fields);
            foreach (var consumer in fields.Field("Consumers").Items())
            {
                stream.Consumers[consumer.Text("name")] = Assignment.Of(consumer, "consumer");
            }
        }
    }

    private AssignedStream Put(JsonElement fields)
    {
        var (account, name) = (AccountOf(fields), fields.Field("stream").Text("name"));
        var (before, assignment) = (_streams.GetValueOrDefault(KeyOf(account, name)), Assignment.Of(fields, "stream"));
        return _streams[KeyOf(account, name)] = new AssignedStream(account, name, assignment, before?.Consumers ?? new(StringComparer.Ordinal))
        {
            HasChangedLimits = before is not null && (before.HasChangedLimits || LimitsOf(before.Assignment) != LimitsOf(assignment)),
        };

        static (string, bool, long, long, long, long) LimitsOf(Assignment one)
        {
            var config = one.Description.Config;
            return (config.Text("discard"), config.Flag("discard_new_per_subject"), config.Number("max_msgs"), config.Number("max_bytes"),
                config.Number("max_msgs_per_subject"), config.Number("max_age"));
        }
    }
}

internal sealed record AssignedStream(string Account, string Name, Assignment Assignment, SortedDictionary<string, Assignment> Consumers)
{
    /// <summary>Whether the log shows other limits than the present ones, under which messages may have been accepted.</summary>
    public bool HasChangedLimits { get; init; }
}

/// <summary>The settings of a stream or a consumer, and its Raft group.</summary>
internal sealed record Assignment(Description Description, string Group, IReadOnlyList<string> Peers)
{
    /// <summary>The name of the cluster that has the group.</summary>
    public string Region { get; private init; } = "";

    /// <summary>A group of one peer has no log, unless 2.15 is giving it more peers or moving it.</summary>
    public bool HasLog { get => field || Peers.Count > 1; private init; }

    public static Assignment Of(JsonElement fields, string settings) => new(
        new Description(fields.Field(settings), fields.Time("created")) { CreatedText = fields.Text("created") },
        fields.Field("group").Text("name"),
        [.. fields.Field("group").Field("peers").Items().Select(static peer => peer.ValueKind == JsonValueKind.String ? peer.GetRawText()[1..^1] : "")])
    {
        Region = fields.Field("group").Text("cluster"),
        HasLog = fields.Field("group").Field("desired").ValueKind == JsonValueKind.Object,
    };
}
