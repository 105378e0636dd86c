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

    /// <summary>The last sequence that the store records as used, for a channel with no messages left; 0 if the store does not record it.</summary>
    public ulong LastSequence { get; internal init; }

    /// <summary>Whether the store is a database, where a message counts less against <c>max_bytes</c> than in files.</summary>
    public bool IsInDatabase { get; internal init; }

    /// <summary>Messages from the Raft log, decrypted. A message that is also in the store is read from the store.</summary>
    internal IReadOnlyList<ChannelMessage> Later { get; init; } = [];

    /// <inheritdoc cref="Cluster.ChannelHistory.LastOfSnapshot"/>
    internal ulong LastOfSnapshot { get; init; }

    /// <summary>
    /// Reads the messages in order, from the store on each call. Sequences are skipped where the store has no message; unreadable messages are reported.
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

        // A node saves the leader's snapshot first, and then fetches its messages.
        if (last < LastOfSnapshot)
        {
            report(new Damage(
                Name, 0, $"its messages end at {last}, and the Raft snapshot knows of messages up to {LastOfSnapshot}. Another node may have them; "
                    + "if they have expired, --skip-damaged loses nothing"));
        }

        // The Raft log reached the disk before the files did, so it may have newer messages.
        foreach (var message in Later.Where(message => message.Sequence > last))
        {
            yield return new SourceMessage(message.Sequence, message.Timestamp, message.Reply.Memory, message.Data.Memory);
        }
    }

    /// <summary>Decrypts a payload. Messages from before encryption was switched on are not encrypted, even if their first byte suggests so.</summary>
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
/// <param name="Timestamp">When the server accepted the message, in Unix nanoseconds.</param>
/// <param name="ReplyTo">The publisher's reply subject; empty for none.</param>
/// <param name="Data">The payload, decrypted.</param>
public readonly record struct SourceMessage(ulong Sequence, long Timestamp, ReadOnlyMemory<byte> ReplyTo, ReadOnlyMemory<byte> Data);
