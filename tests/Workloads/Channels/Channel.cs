using System.Text;
using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>A channel with all that has been published to it, and the readers that are owed that.</summary>
internal sealed class Channel(World world, Account account, string name, ChannelRules rules)
{
    private const string Envelope = "{\"key\":0,\"message\":\"";

    private readonly Dictionary<Message, long> _sequences = [];
    private int _evicted;

    public string Name => name;

    public ChannelRules Rules => rules;

    /// <summary>The channel of its dead letters.</summary>
    public string Letters => $"letters.{name}";

    public Destination Stored { get; } = world.Ledger.Open("channel", name, account, new Promise(Repeats.Never, static message => message.Subject));

    public List<Message> Messages { get; } = [];

    public List<Reader> Readers { get; } = [];

    /// <summary>The sequences that readers have seen. A publisher is not told any.</summary>
    public SortedDictionary<long, Message> Seen { get; } = [];

    /// <summary>Messages that a limit or the operator may have removed, with the reason.</summary>
    public Dictionary<Message, string> Excused { get; } = [];

    /// <summary>Sequences whose removal a command has confirmed.</summary>
    public HashSet<long> Removed { get; } = [];

    /// <summary>Messages that the operator may have stored a second time.</summary>
    public HashSet<Message> Resent { get; } = [];

    /// <summary>Whether the operator keeps publishers away. New messages would hide that a delivery has missed a change.</summary>
    public bool IsQuiet { get; set; }

    public int KeyOf(Message message) => rules.OrderBy == "json:key" ? message.Payload.Length % 4 : 0;

    /// <summary>The payload to publish: a ledger's own is no JSON, which a key needs.</summary>
    public byte[] Wrap(Message message) => rules.OrderBy is null
        ? message.Payload
        : [.. Encoding.ASCII.GetBytes(Envelope.Replace("0", $"{KeyOf(message)}", StringComparison.Ordinal)), .. message.Payload, .. "\"}"u8];

    public ReadOnlySpan<byte> Unwrap(byte[] payload) =>
        rules.OrderBy is null || payload.Length < Envelope.Length + 2 ? payload : payload.AsSpan(Envelope.Length..^2);

    /// <summary>The first sequence at which a message was seen; null if it has not been.</summary>
    public long? SequenceOf(Message message) => _sequences.TryGetValue(message, out var sequence) ? sequence : null;

    /// <summary>Makes a message that is published now.</summary>
    public Message Issue(string publisher, int size)
    {
        var message = world.Ledger.Issue(publisher, account, name, size);
        Messages.Add(message);
        (rules.IsWorkQueue ? (Action<Message>)Stored.Allow : Stored.Expect)(message);
        Readers.ForEach(reader => reader.Offer(this, message));
        while (rules.MaxMessages > 0 && _evicted < Messages.Count && CountNotBefore(Messages[_evicted]) > rules.MaxMessages)
        {
            Excuse(Messages[_evicted++], "max_msgs");
        }

        return message;
    }

    public void Excuse(Message message, string reason)
    {
        Excused.TryAdd(message, reason);
        Stored.Excuse(message, reason);
        Readers.ForEach(reader => reader.Excuse(message, reason));
    }

    /// <summary>The messages that may be below a sequence.</summary>
    public List<Message> Below(long sequence) => Messages.FindAll(message => !(SequenceOf(message) >= sequence));

    /// <summary>Notes the sequence of a delivery, which all readers must agree on; null if it is no message of the ledger.</summary>
    public Message? See(StanMessage delivery)
    {
        var message = world.Ledger.Find(Unwrap(delivery.Payload));
        if (message is not null && !Seen.TryAdd(delivery.Sequence, message) && Seen[delivery.Sequence] != message)
        {
            message.Note(name, $"had {Seen[delivery.Sequence]} at sequence {delivery.Sequence}");
            Stored.Report("has two messages at one sequence", message);
        }

        if (message is not null)
        {
            _sequences[message] = Math.Min(delivery.Sequence, SequenceOf(message) ?? long.MaxValue);
        }

        return message;
    }

    /// <summary>Counts a message and those that may be stored behind it.</summary>
    private int CountNotBefore(Message message) => Messages.Count(other => other == message || !(other.IsRefused || other.AcknowledgedAt < message.SentAt));
}
