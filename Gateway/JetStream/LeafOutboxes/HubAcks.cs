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
    private readonly Channel<(ulong Sequence, ApiError? Error)> _arrived = Channel.CreateBounded<(ulong, ApiError?)>(4 * ForwardOptions.MostInFlight);
    private readonly Dictionary<ulong, ApiError?> _answers = [];
    private readonly HashSet<ulong> _sent = [];

    public string Subjects => _inbox + "*";

    /// <summary>Notes that a message is sent, and returns the subject for its answer.</summary>
    public byte[] Expect(ulong sequence)
    {
        _sent.Add(sequence);
        _answers.Remove(sequence);
        return Encoding.ASCII.GetBytes(_inbox + sequence.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Queues an answer, unless it comes from an ordinary subscriber. If too many wait it is dropped, and its message is sent again.</summary>
    public void Take(ReceivedMessage answer)
    {
        if (answer.Subject.Length > _inbox.Length && Utf8Parser.TryParse(answer.Subject.AsSpan(_inbox.Length), out ulong sequence, out _)
            && ApiJson.TryRead<RemotePubAck>(answer.Payload, out var ack) && ack is { Stream.Length: > 0 } and ({ Error: not null } or { Seq: > 0 }))
        {
            _arrived.Writer.TryWrite((sequence, ack.Error));
        }
    }

    /// <summary>Notes that a search has found a message at the hub.</summary>
    public void NoteStored(ulong sequence)
    {
        _sent.Add(sequence);
        _answers[sequence] = null;
    }

    public bool IsAnswered(ulong sequence) => _answers.ContainsKey(sequence);

    public bool IsStored(ulong sequence) => _answers.TryGetValue(sequence, out var error) && error is null;

    public ApiError? FindRefusal(ulong sequence) => _answers.GetValueOrDefault(sequence);

    /// <summary>Reads the answers that have arrived; false if there are none.</summary>
    public bool Read()
    {
        var hasRead = false;
        while (_arrived.Reader.TryRead(out var answer))
        {
            hasRead = true;
            if (_sent.Contains(answer.Sequence) && !IsStored(answer.Sequence))
            {
                _answers[answer.Sequence] = answer.Error;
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
        foreach (var sequence in _sent.Where(sequence => sequence < first).ToList())
        {
            _sent.Remove(sequence);
            _answers.Remove(sequence);
        }
    }
}
