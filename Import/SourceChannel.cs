using Bayou.Import.Encryption;
using Bayou.Import.Wire;

namespace Bayou.Import;

/// <summary>A channel of the store.</summary>
public sealed class SourceChannel
{
    private readonly StoredMessages _messages;
    private readonly ReadOnlyMemory<byte> _key;
    private readonly EncryptionTally _tally;

    internal SourceChannel(
        string name, IReadOnlyList<SourceSubscription> subscriptions, StoredMessages messages, ReadOnlyMemory<byte> key, EncryptionTally tally)
    {
        Name = name;
        Subscriptions = subscriptions;
        _messages = messages;
        _key = key;
        _tally = tally;
    }

    public string Name { get; }

    public IReadOnlyList<SourceSubscription> Subscriptions { get; }

    /// <summary>The last sequence that the store knows to have been used, should no message be left to tell; 0 where it does not say.</summary>
    public ulong LastSequence { get; internal init; }

    /// <summary>Messages of the Raft log, in the clear. Those that the store has, too, are taken from there.</summary>
    internal IReadOnlyList<ChannelMessage> Later { get; init; } = [];

    /// <summary>
    /// The messages in order, read from the store each time. Where sequences are missing the store has no message; what cannot be read
    /// is reported.
    /// </summary>
    public IEnumerable<SourceMessage> ReadMessages(Action<Damage> report)
    {
        using var cipher = _key.IsEmpty ? SourceCipher.None() : SourceCipher.ForChannel(_key.Span, Name);
        var last = 0UL;
        foreach (var (message, place, offset) in _messages(report))
        {
            if (message.Sequence <= last)
            {
                report(new Damage(place, offset, $"message {message.Sequence} stands behind message {last}"));
            }
            else if (!TryOpen(message, cipher, out var data))
            {
                report(new Damage(place, offset, $"message {message.Sequence} is encrypted, and the key does not open it"));
            }
            else
            {
                last = message.Sequence;
                yield return new SourceMessage(message.Sequence, message.Timestamp, message.Reply.Memory, data);
            }
        }

        // The Raft log was durable before the files were.
        foreach (var message in Later.Where(message => message.Sequence > last))
        {
            yield return new SourceMessage(message.Sequence, message.Timestamp, message.Reply.Memory, message.Data.Memory);
        }
    }

    /// <summary>Opens a payload. Messages from before encryption was switched on are not encrypted, even if their first byte looks like it.</summary>
    private bool TryOpen(MsgProto message, SourceCipher cipher, out ReadOnlyMemory<byte> data)
    {
        data = message.Data.Memory;
        if (cipher.TryOpen(data.Span, out var opened))
        {
            _tally.Opened++;
            data = opened;
            return true;
        }

        var isSealed = SourceCipher.IsSealed(data.Span, message.Sequence);
        _tally.Closed += isSealed ? 1 : 0;
        return !isSealed || _key.IsEmpty;
    }
}

/// <summary>A message of a channel.</summary>
/// <param name="Sequence">Its number in the channel.</param>
/// <param name="Timestamp">When the server took it, in Unix nanoseconds.</param>
/// <param name="ReplyTo">The publisher's reply subject; empty for none.</param>
/// <param name="Data">What was published, decrypted.</param>
public readonly record struct SourceMessage(ulong Sequence, long Timestamp, ReadOnlyMemory<byte> ReplyTo, ReadOnlyMemory<byte> Data);
