using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Judges acks where the hub has no domain, and neither it nor the settings name its stream. Any stream may then be the hub's, so a message is
/// stored once all streams that answer on its subject have it. They are learned from their answers. One caller at a time.
/// </summary>
internal sealed class RivalStreams(TimeProvider time)
{
    private const int MaxEntries = 4 * ForwardOptions.MostInFlight;

    /// <summary>A stream that is silent for so long is gone. The others get the message again meanwhile, so this is within their duplicate windows.</summary>
    private static readonly TimeSpan SilenceTime = TimeSpan.FromMinutes(1);

    /// <summary>The last messages that were sent. Those that have left the outbox stay, since a late answer reveals a rival.</summary>
    private readonly Dictionary<ulong, Sent> _sent = [];
    private readonly Queue<ulong> _order = [];

    /// <summary>Whether each known stream has always answered alone. The ack of such a stream counts at once.</summary>
    private readonly Dictionary<string, bool> _isAlone = new(StringComparer.Ordinal);

    /// <summary>The streams that answer on a subject, and since when one of them is missing.</summary>
    private readonly Dictionary<string, (string[] Streams, long? ShortSince)> _expected = new(StringComparer.Ordinal);

    /// <summary>The streams that have shown another domain. Their refusals name none.</summary>
    private readonly HashSet<string> _foreign = new(StringComparer.Ordinal);

    /// <summary>Notes that a message is sent, which outdates its refusals.</summary>
    public void Expect(ulong sequence, string subject)
    {
        if (_sent.TryGetValue(sequence, out var known))
        {
            _sent[sequence] = known with { Answers = known.Answers.Where(static answer => answer.Value).ToDictionary(StringComparer.Ordinal) };
            return;
        }

        _sent[sequence] = new Sent(subject, new(StringComparer.Ordinal));
        _order.Enqueue(sequence);
        if (_order.Count > MaxEntries)
        {
            _sent.Remove(_order.Dequeue());
        }
    }

    /// <summary>Takes an answer, which <paramref name="mayBeOfHub"/> unless it names another domain.</summary>
    public void Note(ulong sequence, RemotePubAck ack, bool mayBeOfHub)
    {
        if (!mayBeOfHub)
        {
            _foreign.Add(ack.Stream!);
        }
        else if (_sent.TryGetValue(sequence, out var sent) && (ack.Error is null || !_foreign.Contains(ack.Stream!)))
        {
            sent.Answers[ack.Stream!] = ack.Error is null || sent.Answers.GetValueOrDefault(ack.Stream!);
            if (sent.Answers.Count > 1)
            {
                NoteRivals(sent);
            }
        }
    }

    /// <summary>Notes that no further answer to a message comes.</summary>
    public void Conclude(ulong sequence)
    {
        if (!_sent.TryGetValue(sequence, out var sent) || sent.Answers.Count == 0)
        {
            return;
        }

        if (!_expected.TryGetValue(sent.Subject, out var expected))
        {
            if (sent.Answers.Count > 1 || !(_isAlone[sent.Answers.Keys.First()] = _isAlone.GetValueOrDefault(sent.Answers.Keys.First(), true)))
            {
                SetExpected(sent);
            }
        }
        else if (sent.Answers.Count >= expected.Streams.Length)
        {
            SetExpected(sent);
        }
        else if (expected.ShortSince is { } since && time.GetElapsedTime(since) >= SilenceTime)
        {
            // The other subjects of a stream that has gone are learned again, so that they do not cost a minute each.
            var gone = Array.FindAll(expected.Streams, stream => !sent.Answers.ContainsKey(stream));
            foreach (var (subject, _) in _expected.Where(other => other.Value.Streams.Intersect(gone, StringComparer.Ordinal).Any()).ToList())
            {
                _expected.Remove(subject);
            }

            SetExpected(sent);
        }
        else
        {
            _expected[sent.Subject] = (expected.Streams, expected.ShortSince ?? time.GetTimestamp());
        }
    }

    public bool HaveStored(ulong sequence) => _sent.TryGetValue(sequence, out var sent) && sent.Answers.Count > 0 && !sent.Answers.ContainsValue(false)
        && (_expected.TryGetValue(sent.Subject, out var expected)
            ? sent.Answers.Count >= expected.Streams.Length
            : sent.Answers.Keys.All(_isAlone.GetValueOrDefault));

    /// <summary>A stream that has stored a message; null for none.</summary>
    public string? FindHolder(ulong sequence) => _sent.GetValueOrDefault(sequence)?.Answers.FirstOrDefault(static answer => answer.Value).Key;

    private void NoteRivals(Sent sent)
    {
        // On a new subject a third stream may yet answer, so its number is left to the conclusion, unless an ack has counted already.
        if (_expected.TryGetValue(sent.Subject, out var expected)
            ? sent.Answers.Count >= expected.Streams.Length
            : sent.Answers.Keys.Any(_isAlone.GetValueOrDefault))
        {
            SetExpected(sent);
        }

        foreach (var stream in sent.Answers.Keys)
        {
            _isAlone[stream] = false;
        }
    }

    private void SetExpected(Sent sent)
    {
        if (_expected.Count >= MaxEntries)
        {
            _expected.Clear();
        }

        _expected[sent.Subject] = ([.. sent.Answers.Keys], null);
    }

    /// <summary>A message, and whether each stream that has answered has stored it.</summary>
    private sealed record Sent(string Subject, Dictionary<string, bool> Answers);
}
