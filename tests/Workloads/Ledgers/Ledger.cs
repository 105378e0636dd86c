using System.Buffers.Text;
using System.Text;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Ledgers;

/// <summary>All messages of a world, the destinations that they are owed to, and the promises that were broken.</summary>
public sealed class Ledger
{
    internal const string ServerEnds = "server: ends by itself";
    internal const string OfAnotherAccount = "gets another account's message";

    private readonly World _world;
    private readonly List<Message> _messages = [];
    private readonly List<Destination> _open = [];
    private readonly List<Finding> _findings = [];
    private bool _isFinal;

    internal Ledger(World world) => _world = world;

    public IReadOnlyList<Message> Messages => _messages;

    /// <summary>One finding for each symptom.</summary>
    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>How often things have happened. A batch prints that, since a world in which nothing happens proves nothing.</summary>
    public SortedDictionary<string, long> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Makes a message that is published now.</summary>
    public Message Issue(string publisher, Account account, string subject, int size = 0)
    {
        _messages.Add(new Message(_world, _messages.Count + 1, publisher, account, subject, size));
        return _messages[^1];
    }

    /// <summary>Opens the account of a place where messages arrive: a stream, a consumer, a session, a subscription.</summary>
    /// <param name="kind">Beginning of its symptoms, the same in each world, such as <c>work queue</c>.</param>
    /// <param name="name">For the story.</param>
    /// <param name="account">The account that it belongs to.</param>
    /// <param name="promise">Its repeats and order.</param>
    public Destination Open(string kind, string name, Account account, Promise promise)
    {
        _open.Add(new Destination(_world, kind, name, account, promise));
        return _open[^1];
    }

    /// <summary>The message that has this payload, byte for byte; null if none has.</summary>
    public Message? Find(ReadOnlySpan<byte> payload) =>
        payload is [(byte)'m', ..] && Utf8Parser.TryParse(payload[1..], out int number, out _) && number > 0 && number <= _messages.Count
            && payload.SequenceEqual(_messages[number - 1].Payload)
            ? _messages[number - 1]
            : null;

    public void Count(string happening, long times = 1) => Counts[happening] = Counts.GetValueOrDefault(happening) + times;

    /// <summary>Notes a broken promise. The symptom has no names or numbers of this world.</summary>
    public void Report(string symptom, string details, Message? message = null)
    {
        if (_isFinal)
        {
            return;
        }

        if (_findings.Find(finding => finding.Symptom == symptom) is { } known)
        {
            known.Count++;
            return;
        }

        // A soak prints its findings only after hours, so the story has the whole of each.
        _findings.Add(new Finding(symptom, message is null ? details : $"{details}\n{message.Life()}") { FoundAt = _world.Now });
        _world.Story.Tell("ledger", $"FINDS {symptom}: {_findings[^1].Details}");
    }

    internal static string Excerpt(ReadOnlySpan<byte> payload) => Encoding.UTF8.GetString(payload[..Math.Min(payload.Length, 200)]);

    /// <summary>Notes a finding in place of those since its fault began that may be its consequences.</summary>
    internal void ReportLast(string symptom, string details, TimeSpan since, Message? message)
    {
        if (!_isFinal)
        {
            _findings.RemoveAll(finding => finding.FoundAt >= since && !IsNeverExcused(finding));
            Report(symptom, details, message);
            _isFinal = true;
        }
    }

    /// <summary>Waits for all that is still owed, with no further request, and reports what does not come.</summary>
    internal async Task CloseAsync()
    {
        await _world.EventuallyAsync(() => Task.FromResult(_open.TrueForAll(static destination => destination.IsSettled)));
        _open.ForEach(static destination => destination.Close());
        _open.Clear();
    }

    /// <summary>No fault explains a server that ends, or a message that crosses into another account.</summary>
    private static bool IsNeverExcused(Finding finding) =>
        finding.Symptom.StartsWith(ServerEnds, StringComparison.Ordinal) || finding.Symptom.Contains(OfAnotherAccount, StringComparison.Ordinal);
}
