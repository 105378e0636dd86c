using System.Text;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Ledgers;

/// <summary>A message of the ledger. Its payload begins with its name, so it is known again in every stream, letter, outbox, session and backup.</summary>
public sealed class Message
{
    private readonly World _world;
    private readonly List<(TimeSpan Time, string Who, string Event)> _life = [];

    internal Message(World world, int number, string publisher, Account account, string subject, int size)
    {
        (_world, Name, Publisher, Account, Subject, SentAt) = (world, $"m{number}", publisher, account, subject, world.Now);
        Payload = new byte[Math.Max(size, Name.Length + 1)];
        var start = Encoding.ASCII.GetBytes($"{Name}|", Payload);
        for (var (i, state) = (start, (uint)number); i < Payload.Length; i++)
        {
            state = (state * 1664525) + 1013904223;
            Payload[i] = (byte)('a' + (state >> 28));
        }

        Note(publisher, $"publishes {Name} with {Payload.Length} bytes on {subject}");
    }

    /// <summary>Such as <c>m17</c>; unique in the world, and so fit to be a <c>Nats-Msg-Id</c>.</summary>
    public string Name { get; }

    public string Publisher { get; }

    public Account Account { get; }

    public string Subject { get; }

    public byte[] Payload { get; }

    public TimeSpan SentAt { get; }

    /// <summary>When its publisher learned that it is safe; null until then.</summary>
    public TimeSpan? AcknowledgedAt { get; private set; }

    /// <summary>Whether its publisher was told that it is not stored, at each try.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Other accounts that may see it, because they import it.</summary>
    public List<Account> SharedWith { get; } = [];

    public void Acknowledge(string answer)
    {
        AcknowledgedAt ??= _world.Now;
        Note(Publisher, $"has the acknowledgement: {answer}");
    }

    /// <summary>Notes that no try has stored it. Call it only if each try was answered with a refusal that says so.</summary>
    public void Refuse(string reason)
    {
        IsRefused = true;
        Note(Publisher, $"is refused: {reason}");
    }

    /// <summary>Adds an event to its life, which a finding prints.</summary>
    public void Note(string who, string happening) => _life.Add((_world.Now, who, happening));

    /// <summary>Its life as lines of a story; the middle of a long one is left out.</summary>
    public string Life()
    {
        const int Ends = 8;
        var lines = _life.ConvertAll(static one => Story.Line(one.Time, one.Who, one.Event));
        return string.Join('\n', lines.Count <= 3 * Ends ? lines : [.. lines[..Ends], $"{"",10}{lines.Count - (2 * Ends)} more events", .. lines[^Ends..]]);
    }

    public override string ToString() => Name;
}
