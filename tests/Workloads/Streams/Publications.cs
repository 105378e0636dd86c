using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>All that was published to a stream that removes nothing, and what the stream must look like for it.</summary>
internal sealed class Publications(Workload workload, DrawnStream stream, bool namesSenders)
{
    public const string Sender = "Bayou-Sender";

    /// <summary>Value of headers that only the server may write. It has the form of a source's position.</summary>
    private const string Claim = "PUBS 99999";

    private static readonly string[] Dropped =
    [
        Sender, "bayou-sender", "BAYOU-SENDER", "Nats-Stream-Source", "Nats-Counter-Sources", "Nats-Marker-Reason", "Nats-Dead-Letter-Stream",
        "Nats-Request-Info",
    ];

    private static readonly string[] Kept =
    [
        "Nats-Stream", "Nats-Subject", "Nats-Sequence", "Nats-Time-Stamp", "Nats-Last-Sequence", "Nats-Num-Pending", "Nats-UpTo-Sequence", "Nats-Msg-Size",
        "Nats-Pin-Id", "Bayou-Encrypted", "Bayou-Published-By",
    ];

    public Destination Stored { get; } = workload.Ledger.Open("published stream", stream.Name, stream.Account, Promise.OnceInOrder);

    public Destination Republished { get; } = workload.Ledger.Open("republishing", $"subscriber of {stream.Name}", stream.Account, Promise.Once);

    /// <summary>The sequences that acks have named.</summary>
    public OrderedDictionary<Message, long> Sequences { get; } = [];

    public List<List<Message>> AtomicBatches { get; } = [];

    /// <summary>Messages that one connection has sent once each, without waiting.</summary>
    public List<List<Message>> Series { get; } = [];

    /// <summary>Called for each message as it is published.</summary>
    public Action<Message>? Issued { get; set; }

    public Message Issue(JetStreamClient publisher)
    {
        var random = workload.Random;
        var message = workload.Ledger.Issue(
            publisher.Name, stream.Account, $"{stream.Root}.{random.Pick("a", "b", "c")}", random.Size(1, random.Chance(0.02) ? 100_000 : 1500));
        Stored.Expect(message);
        Republished.Allow(message);
        Issued?.Invoke(message);
        return message;
    }

    /// <summary>Draws the headers of a message: its id, and at times some that are the server's.</summary>
    public Headers DrawHeaders(Message message, bool needsId = false)
    {
        var random = workload.Random;
        Headers headers = needsId || random.Chance(0.5) ? [(JetStreamClient.MessageId, message.Name)] : [];
        while (random.Chance(0.2))
        {
            headers.Add(random.Chance(0.1) ? ("Nats-Required-Api-Level", "1") : (random.Pick(random.Pick(Dropped, Kept)), Claim));
        }

        return headers;
    }

    /// <summary>Notes the only answer to messages that were sent once, and are stored together or not at all.</summary>
    public void Note(IReadOnlyList<Message> messages, ApiAnswer answer, params int[] expectedRefusals)
    {
        workload.Ledger.CheckRefusal(messages[0], answer, expectedRefusals);
        foreach (var (place, message) in messages.Index())
        {
            if (answer.IsSuccess)
            {
                message.Acknowledge($"{answer}");
                Sequences[message] = (long)answer["seq"]! - messages.Count + 1 + place;
            }
            else if (answer.LeavesDoubt)
            {
                message.Note(message.Publisher, $"gets {answer}");
            }
            else
            {
                message.Refuse($"{answer}");
            }
        }
    }

    /// <summary>Holds the stream's messages against the acks, the batches and the headers that they were published with.</summary>
    public void Judge(List<StoredMessage> stored, Destination destination)
    {
        var places = new Dictionary<Message, long>();
        foreach (var (index, one) in stored.Index())
        {
            if (destination.Receive(one.Payload, $"stored at sequence {one.Sequence} on {one.Subject} with {one.Headers}") is { } message)
            {
                places[message] = one.Sequence;
                var anomaly = Sequences.GetValueOrDefault(message, one.Sequence) != one.Sequence && destination == Stored
                    ? "has a message under another sequence than its ack said"
                    : FindWrongSubject(one, message) ?? FindWrongSender(one) ?? FindUnmetExpectation(stored, index);
                if (anomaly is not null)
                {
                    destination.Report(anomaly, message);
                }
            }
        }

        foreach (var batch in AtomicBatches.Where(batch => batch.Exists(places.ContainsKey)))
        {
            if (batch.Where((message, place) => places.GetValueOrDefault(message, -1) != places.GetValueOrDefault(batch[0]) + place).Any())
            {
                destination.Report("has an atomic batch in part, or apart", batch[0]);
            }
        }

        foreach (var series in Series.Select(series => series.FindAll(places.ContainsKey)))
        {
            series.Skip(1).Where((message, before) => places[message] < places[series[before]]).ToList()
                .ForEach(message => destination.Report("has the messages of one connection out of order", message));
        }

        destination.Close();
    }

    private static string? FindUnmetExpectation(List<StoredMessage> stored, int index)
    {
        var (one, headers) = (stored[index], stored[index].Headers);
        var filter = headers["Nats-Expected-Last-Subject-Sequence-Subject"] ?? one.Subject;
        var isMet = Allows("Nats-Expected-Last-Sequence", one.Sequence - 1)
            && (headers["Nats-Expected-Last-Subject-Sequence"] is null || Allows(
                "Nats-Expected-Last-Subject-Sequence", stored.Take(index).LastOrDefault(other => SubjectFilter.Covers(filter, other.Subject))?.Sequence ?? 0))
            && (headers["Nats-Expected-Last-Msg-Id"] is not { } id || (index > 0 && stored[index - 1].Headers[JetStreamClient.MessageId] == id));
        return isMet ? null : "has a message whose expectation was not met";

        bool Allows(string header, long sequence) => headers[header] is not { } expected || expected == sequence.ToString(CultureInfo.InvariantCulture);
    }

    private string? FindWrongSubject(StoredMessage one, Message message) =>
        (stream.Config["subject_transform"] is null ? one.Subject == message.Subject : one.Subject.Split('.') is [_, var key, "0" or "1"]
            && message.Subject == $"{stream.Root}.{key}") ? null : "has a message under a wrong subject";

    private string? FindWrongSender(StoredMessage one)
    {
        var senders = one.Headers.FindAll(static header => header.Name.Equals(Sender, StringComparison.OrdinalIgnoreCase));
        return one.Headers.Exists(static header => header.Value == Claim && Dropped.Contains(header.Name)) ? "keeps a header that only the server may write"
            : !namesSenders
                || (senders is [var only] && JsonNode.Parse(only.Value) is { } sender && (string?)sender["kind"] == "client"
                    && (string?)sender["user"] == stream.Account.Owner.User) ? null
            : "names a wrong sender";
    }
}
