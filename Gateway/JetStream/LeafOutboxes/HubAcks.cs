using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Threading.Channels;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>The answers of a hub's streams to forwarded messages; late ones count too. One caller at a time, except for <see cref="Take"/>.</summary>
internal sealed class HubAcks(TimeProvider time)
{
    private readonly string _inbox = $"_INBOX.{RemoteApi.NewName()}.";
    private readonly Channel<(ulong Sequence, RemotePubAck Ack)> _arrived = Channel.CreateBounded<(ulong, RemotePubAck)>(4 * ForwardOptions.MostInFlight);
    private readonly Dictionary<ulong, HubRefusal?> _answers = [];
    private readonly RivalStreams _rivals = new(time);

    /// <summary>The messages that were sent, each with the last ack of a stream that is not the receiver.</summary>
    private readonly Dictionary<ulong, RemotePubAck?> _sent = [];

    /// <summary>The messages whose streams are known although <see cref="Receiver"/> names none.</summary>
    private readonly Dictionary<ulong, HubReceiver> _narrowed = [];

    public HubReceiver Receiver { get; set; } = new(Domain: null, Stream: null);

    /// <summary>Is set whenever a stream that is not the receiver answers a message that waits.</summary>
    public bool HasHeardStranger { get; set; }

    /// <summary>The streams of the hub's list that have stored a message since the caller has cleared this.</summary>
    public HashSet<string> Listed { get; } = new(StringComparer.Ordinal);

    public string Subjects => _inbox + "*";

    /// <summary>Notes that a message is sent, and returns the subject for its answer.</summary>
    /// <param name="sequence">The message.</param>
    /// <param name="subject">Its subject.</param>
    /// <param name="known">The hub's streams that have had such messages; null if none has. They count where the receiver is not named.</param>
    public byte[] Expect(ulong sequence, string subject, string[]? known)
    {
        if (!Receiver.IsNamed && known is not null)
        {
            _narrowed[sequence] = Receiver with { Listed = known };
        }
        else if (!Receiver.IsNamed)
        {
            _rivals.Expect(sequence, subject);
        }

        _sent[sequence] = null;
        _answers.Remove(sequence);
        return Encoding.ASCII.GetBytes(_inbox + sequence.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Queues an answer, unless it comes from an ordinary subscriber. If too many wait it is dropped, and its message is sent again.</summary>
    public void Take(ReceivedMessage answer)
    {
        if (answer.Subject.Length > _inbox.Length && Utf8Parser.TryParse(answer.Subject.AsSpan(_inbox.Length), out ulong sequence, out _)
            && ApiJson.TryRead<RemotePubAck>(answer.Payload, out var ack) && ack is { Stream.Length: > 0 } and ({ Error: not null } or { Seq: > 0 }))
        {
            _arrived.Writer.TryWrite((sequence, ack));
        }
    }

    /// <summary>Notes that a search has found a message at the hub.</summary>
    public void NoteStored(ulong sequence)
    {
        _sent[sequence] = null;
        _answers[sequence] = null;
    }

    /// <summary>Notes that no further answer to these messages comes.</summary>
    public void Conclude(IEnumerable<ulong> sequences)
    {
        foreach (var sequence in sequences.Where(sequence => !ReceiverOf(sequence).IsNamed && !IsStored(sequence)))
        {
            _rivals.Conclude(sequence);
            if (_rivals.HaveStored(sequence))
            {
                _answers[sequence] = null;
            }
        }
    }

    public bool IsStored(ulong sequence) => _answers.TryGetValue(sequence, out var error) && error is null;

    /// <summary>Whether a stream has stored a message that is like the hub's in having no domain, but is not in its list.</summary>
    public bool IsStoredByUnlisted(ulong sequence) => Receiver.Listed is not null && _sent.GetValueOrDefault(sequence) is { Domain: null or "" };

    public HubRefusal? FindRefusal(ulong sequence) =>
        _answers.GetValueOrDefault(sequence) is { } refusal ? refusal with { Reason = refusal.Reason + DescribeRival(sequence) } : null;

    /// <summary>The reason for a message that the receiver has not answered.</summary>
    public string ExplainSilence(ulong sequence) => _sent.GetValueOrDefault(sequence) is { } other
        ? $"no stream of the hub acknowledges it, only {other.Stream} of the domain \"{other.Domain}\"; forward can name a domain and a stream"
        : "no stream of the hub acknowledges it" + DescribeRival(sequence);

    /// <summary>Reads the answers that have arrived; false if there are none.</summary>
    public bool Read()
    {
        var hasRead = false;
        while (_arrived.Reader.TryRead(out var answer))
        {
            hasRead = true;
            if (!ReceiverOf(answer.Sequence).IsNamed)
            {
                _rivals.Note(answer.Sequence, answer.Ack, Receiver.MayHaveSent(answer.Ack));
            }

            if (_sent.ContainsKey(answer.Sequence) && !IsStored(answer.Sequence))
            {
                Note(answer.Sequence, answer.Ack);
            }
        }

        return hasRead;
    }

    /// <summary>Like <see cref="Read"/>, but waits up to <paramref name="limit"/> for the first answer.</summary>
    public async Task<bool> ReadAsync(TimeSpan limit, CancellationToken end)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, end);
        await ((Task)_arrived.Reader.WaitToReadAsync(either.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        end.ThrowIfCancellationRequested();
        return Read();
    }

    /// <summary>Forgets the messages before a sequence, which have left the outbox.</summary>
    public void ForgetBefore(ulong first)
    {
        foreach (var sequence in _sent.Keys.Where(sequence => sequence < first).ToList())
        {
            _sent.Remove(sequence);
            _answers.Remove(sequence);
            _narrowed.Remove(sequence);
        }
    }

    private HubReceiver ReceiverOf(ulong sequence) => Receiver.IsNamed ? Receiver : _narrowed.GetValueOrDefault(sequence, Receiver);

    private string DescribeRival(ulong sequence) => !ReceiverOf(sequence).IsNamed && _rivals.FindHolder(sequence) is { } stream
        ? $"; {stream} has it, but may be a stream of another leaf, so forward should name the hub's stream"
        : "";

    private void Note(ulong sequence, RemotePubAck ack)
    {
        if (!ReceiverOf(sequence).MayHaveSent(ack))
        {
            HasHeardStranger = true;
            _sent[sequence] = ack.Error is null && _sent[sequence] is not { Domain: null or "" } ? ack : _sent[sequence];
        }
        else if (ack.Error is null)
        {
            if (Receiver.Listed is not null)
            {
                Listed.Add(ack.Stream!);
            }

            if (ReceiverOf(sequence).IsNamed || _rivals.HaveStored(sequence))
            {
                _answers[sequence] = null;
            }
        }
        else if (_answers.GetValueOrDefault(sequence) is not { IsLasting: false })
        {
            // Of two refusals either may be the hub's. The passing one counts, since it sets nothing aside.
            _answers[sequence] = HubRefusal.Of(ack.Error);
        }
    }
}
