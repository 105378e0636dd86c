using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Replication;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Finds single messages in a channel's current state. Runs on a silo that has confirmed that it leads.</summary>
internal static class MessageLookup
{
    /// <summary>Finds the message that a query asks for; <see cref="StoredMessage.None"/> if there is none.</summary>
    /// <exception cref="ReplicaUnavailableException">This replica cannot answer now, for example because the message is not committed yet.</exception>
    public static async Task<StoredMessage> FindAsync(ChannelReplica channel, MessageQuery query)
    {
        var gone = 0UL;
        while (await SequenceOfAsync(channel, query) is > 0 and var sequence && sequence != gone)
        {
            if (!await channel.ReachesAsync(sequence, channel.CommitTimeout))
            {
                throw new ReplicaUnavailableException("The message is not committed yet.") { Reason = ReplicaUnavailability.Unknown };
            }

            var message = Read(channel, sequence);
            if (message is not null && channel.Timers.IsOverdue(message.Headers, message.Timestamp, TimeSpan.Zero))
            {
                // Hiding it would not do: a client that then creates the key again would be told that it exists.
                await channel.Timers.RunAsync();
            }

            if (channel.NextHeld(sequence) == sequence)
            {
                return message is null || channel.Timers.HasExpired(message.Headers, message.Timestamp) ? StoredMessage.None : message;
            }

            if (query is { Subject: null, Since: 0 })
            {
                break;
            }

            // The message was removed meanwhile. Search again: a message that replaced it is stored by now.
            gone = sequence;
        }

        return StoredMessage.None;
    }

    /// <summary>A message as it is stored; null if there is none under this sequence.</summary>
    public static StoredMessage? Read(ChannelReplica channel, ulong sequence)
    {
        using var reader = new RecordReader(channel.OpenReader());
        return reader.TryRead(sequence, out var record) ? StreamExcerpts.ToMessage(record, channel.Subjects) : null;
    }

    /// <summary>The sequence of the message that a query asks for; 0 for none.</summary>
    private static async Task<ulong> SequenceOfAsync(ChannelReplica channel, MessageQuery query)
    {
        if (query.Since != 0)
        {
            return !channel.TryFindByTime(query.Since, out var since) ? 0
                : query.Subject is null ? Existing(channel.NextHeld(since))
                : await SequenceOfAsync(channel, new MessageQuery(since, query.Subject));
        }

        if (query.Subject is not { } subject)
        {
            return Existing(query.Sequence);
        }

        var filter = new SubjectFilter(Encoding.UTF8.GetBytes(subject));
        if (channel.Stream is not null)
        {
            return await channel.QueryStreamAsync(stream =>
                query.Sequence > 0 ? (stream.Subjects.TryFindNext(filter, query.Sequence - 1, out var next) ? next : 0)
                : stream.Subjects.TryFindNewest(filter, out var newest, out _) ? newest : 0);
        }

        // All messages of a channel of NATS Streaming have the same subject.
        return !filter.Matches(channel.Subjects.Default) ? 0
            : query.Sequence > 0 ? Existing(channel.NextHeld(query.Sequence))
            : await channel.QueryAsync(static machine => machine.NewestSequence);

        ulong Existing(ulong sequence) => sequence <= channel.LastSequence ? sequence : 0;
    }
}
