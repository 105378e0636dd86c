using Bayou.Import;
using Bayou.Records;

namespace Bayou.Grains.Importing;

/// <summary>One sequence of a channel that is imported.</summary>
/// <param name="Message">The message; for a missing one, only its sequence and the time of the previous message.</param>
/// <param name="IsMissing">The source has no message under this sequence: subscribers go past it.</param>
internal readonly record struct ChannelSlot(SourceMessage Message, bool IsMissing)
{
    /// <summary>Whether the reply subject is longer than a record holds. NATS Streaming has no limit for it; the message is taken without.</summary>
    public bool LosesReply => Message.ReplyTo.Length > NewRecord.MaxNameBytes;

    /// <summary>Every sequence from the first message of a channel to its last.</summary>
    public static IEnumerable<ChannelSlot> AllOf(SourceChannel channel, Action<Damage> report)
    {
        var previous = default(SourceMessage);
        foreach (var message in channel.ReadMessages(report))
        {
            foreach (var place in previous.Sequence > 0 ? Missing(previous.Sequence + 1, message.Sequence, previous.Timestamp) : [])
            {
                yield return place;
            }

            yield return new ChannelSlot(message, IsMissing: false);
            previous = message;
        }
    }

    /// <summary>Placeholders for missing messages, from the first sequence up to, but not including, the next message's.</summary>
    public static IEnumerable<ChannelSlot> Missing(ulong first, ulong next, long timestamp)
    {
        for (; first < next; first++)
        {
            yield return new ChannelSlot(new SourceMessage(first, timestamp, default, default), IsMissing: true);
        }
    }
}
