using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.Checker;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos.Workloads;

/// <summary>
/// A stream of one round, with what its clients were told: which messages are stored, and which are gone. Messages are published under ids until they are
/// acknowledged, so that none is in doubt. Any thread may use it.
/// </summary>
internal sealed class TrackedStream
{
    /// <summary>Errors of requests that were done before, and whose answer got lost.</summary>
    private const int StreamNotFound = 10059;
    private const int MessageNotFound = 10037;
    private const int DeletedBefore = 10057;
    private const int NoSuchSequence = 10043;

    private readonly Surroundings _surroundings;
    private readonly Dictionary<string, object> _config;
    private readonly ConcurrentDictionary<ulong, TrackedMessage> _messages = new();
    private readonly ConcurrentBag<Removal> _removals = [];
    private int _published;

    private TrackedStream(Surroundings surroundings, Dictionary<string, object> config) => (_surroundings, _config) = (surroundings, config);

    public string Name => (string)_config["name"];

    /// <summary>Messages that were acknowledged, by their sequence.</summary>
    public IReadOnlyDictionary<ulong, TrackedMessage> Messages => _messages;

    /// <summary>Creates a stream with any number of replicas; <paramref name="retention"/> as JetStream names it.</summary>
    public static async Task<TrackedStream> CreateAsync(Surroundings surroundings, StreamClient client, Random random, string retention = "limits")
    {
        var name = UniqueName.Next("chaos");
        var stream = new TrackedStream(surroundings, new(StringComparer.Ordinal)
        {
            ["name"] = name,
            ["subjects"] = new[] { name + ".>" },
            ["num_replicas"] = surroundings.AnyReplicas(random),
            ["retention"] = retention,

            // After several faults in a row a publish is repeated later than the two minutes of the default.
            ["duplicate_window"] = TimeSpan.FromHours(1).Ticks * 100,
        });
        await client.AskAsync("STREAM.CREATE." + name, stream._config);
        return stream;
    }

    /// <summary>Publishes so many messages, one after the other, to some subjects.</summary>
    public async Task PublishAsync(StreamClient client, int count, Random random)
    {
        for (var i = 0; i < count; i++)
        {
            var id = string.Create(CultureInfo.InvariantCulture, $"{Name}:{Interlocked.Increment(ref _published)}");
            var message = new TrackedMessage($"{Name}.{(char)('a' + random.Next(3))}", id.PadRight(random.Next(20, 2000), '.'));
            var sequence = await client.PublishAsync(message.Subject, id, Encoding.ASCII.GetBytes(message.Content));
            if (!_messages.TryAdd(sequence, message))
            {
                Find(Anomaly.InconsistentSequence, $"{id} and {_messages[sequence].Id} are acknowledged with sequence {sequence}");
            }
        }
    }

    /// <summary>Changes the number of replicas from one to all, or back.</summary>
    public async Task ChangeReplicasAsync(StreamClient client, Random random)
    {
        _config["num_replicas"] = _surroundings.AnyReplicas(random);
        await client.AskAsync("STREAM.UPDATE." + Name, _config);
        _surroundings.Tally.Add($"change to {_config["num_replicas"]} replicas");
    }

    /// <summary>Removes some messages in one of the ways that there are.</summary>
    public async Task RemoveSomeAsync(StreamClient client, Random random)
    {
        if (_messages.IsEmpty)
        {
            return;
        }

        ulong[] known = [.. _messages.Keys.Order()];
        var sequence = known[random.Next(known.Length)];
        var subject = _messages[sequence].Subject;
        switch (random.Next(3))
        {
            case 0:
                await RemoveAsync(new Removal(sequence, sequence), () => client.AskAsync(
                    "STREAM.MSG.DELETE." + Name, new { seq = sequence, no_erase = random.Next(2) == 0 }, DeletedBefore, NoSuchSequence));
                break;
            case 1:
                // Not all of them: what is purged is a tenth at most.
                var before = known[random.Next((known.Length / 10) + 1)];
                await RemoveAsync(new Removal(0, before - 1), () => client.AskAsync("STREAM.PURGE." + Name, new { seq = before }));
                break;
            default:
                await RemoveAsync(
                    new Removal(0, sequence - 1, subject), () => client.AskAsync("STREAM.PURGE." + Name, new { filter = subject, seq = sequence }));
                break;
        }
    }

    /// <summary>Whether a message was gone for certain at a time.</summary>
    public bool IsGone(ulong sequence, string subject, long at) => _removals.Any(removal => removal.DoneAt < at && removal.Takes(sequence, subject));

    /// <summary>Messages that are there for certain.</summary>
    public IEnumerable<KeyValuePair<ulong, TrackedMessage>> Kept =>
        _messages.Where(message => !_removals.Any(removal => removal.Takes(message.Key, message.Value.Subject)));

    /// <summary>Reads the stream and compares it with what its clients were told, or with a part of that.</summary>
    public async Task CompareAsync(StreamClient client, IEnumerable<KeyValuePair<ulong, TrackedMessage>>? expected = null)
    {
        var begun = Stopwatch.GetTimestamp();
        var missing = (expected ?? Kept).ToDictionary();
        var stored = new HashSet<string>(StringComparer.Ordinal);
        for (var next = 1UL; await ReadAsync(client, next) is var (sequence, message); next = sequence + 1)
        {
            missing.Remove(sequence);
            if (!stored.Add(message.Id))
            {
                Find(Anomaly.Duplicate, $"{message.Id} is stored twice, the second time at {sequence}");
            }

            Compare(sequence, message, begun);
        }

        foreach (var (sequence, message) in missing)
        {
            Find(Anomaly.AcknowledgedMissing, $"{message.Id} was acknowledged with sequence {sequence} and is not there");
        }

        _surroundings.Tally.Add("stream compared");
        _surroundings.Tally.Add("message compared", count: stored.Count);
    }

    /// <summary>Compares a message that a client sees with what is known of it. <paramref name="asked"/>: it was not on its way before.</summary>
    public void Compare(ulong sequence, TrackedMessage message, long asked)
    {
        if (IsGone(sequence, message.Subject, asked))
        {
            Find(Anomaly.CameBack, $"{message.Id} at {sequence} was removed");
        }

        if (_messages.TryGetValue(sequence, out var known) && known != message)
        {
            Find(Anomaly.InconsistentSequence, $"{message.Id} is at {sequence}, where {known.Id} is known to be");
        }
    }

    public async Task DeleteAsync(StreamClient client) => await client.AskAsync("STREAM.DELETE." + Name, body: null, StreamNotFound);

    public void Find(Anomaly anomaly, string what) => _surroundings.Find(anomaly, $"{Name}: {what}");

    /// <summary>The next message from a sequence on; null if there is none.</summary>
    private async Task<(ulong Sequence, TrackedMessage Message)?> ReadAsync(StreamClient client, ulong from)
    {
        var answer = await client.AskAsync("STREAM.MSG.GET." + Name, new { seq = from, next_by_subj = ">" }, MessageNotFound);
        return answer.TryGetProperty("message", out var message)
            ? (message.GetProperty("seq").GetUInt64(),
                new TrackedMessage(message.GetProperty("subject").GetString()!, Encoding.ASCII.GetString(message.GetProperty("data").GetBytesFromBase64())))
            : null;
    }

    private async Task RemoveAsync(Removal removal, Func<Task<JsonElement>> request)
    {
        _removals.Add(removal);
        await request();
        removal.DoneAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Messages from one sequence to another, of one subject or all.</summary>
    private sealed record Removal(ulong First, ulong Last, string? Subject = null)
    {
        /// <summary>When the server said that they are gone.</summary>
        public long DoneAt { get; set; } = long.MaxValue;

        public bool Takes(ulong sequence, string subject) => sequence >= First && sequence <= Last && (Subject is null || Subject == subject);
    }
}

/// <summary>A message as it was published. Its content begins with its id.</summary>
internal sealed record TrackedMessage(string Subject, string Content)
{
    public string Id => Content.TrimEnd('.');
}
