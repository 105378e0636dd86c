using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Reads messages of a channel for another stream.</summary>
internal static class StreamExcerpts
{
    private const int MaxMessages = 1000;
    private const int TargetBytes = 256 * 1024;

    public static StreamExcerpt Read(ChannelReplica channel, ulong after, string[] filters)
    {
        var filter = SubjectFilter.Of(filters);
        using var selection = new WantedMessages(channel, filter);
        using var reader = new RecordReader(channel.OpenReader());
        var (limit, messages, bytes) = (channel.LastSequence, new List<StoredMessage>(), 0);
        while (messages.Count < MaxMessages && bytes < TargetBytes)
        {
            if (!selection.TryFindNext(after, limit, out var sequence))
            {
                after = Math.Max(after, limit);
                break;
            }

            after = sequence;
            if (reader.TryRead(sequence, out var record))
            {
                messages.Add(ToMessage(record, channel.Subjects));
                bytes += record.Headers.Length + record.Payload.Length;
            }
        }

        return new StreamExcerpt([.. messages], after, channel.CountAfter(after))
        {
            IsOfWorkQueue = channel.Stream?.Retention == StreamRetention.WorkQueue,
            RemovesCopied = channel.Stream?.Retention is StreamRetention.WorkQueue or StreamRetention.Interest,
        };
    }

    /// <summary>Adds the ids of the messages that are gone by now, and ends the excerpt where a page of them ends.</summary>
    public static StreamExcerpt WithGoneIds(ChannelReplica channel, ulong after, StreamExcerpt excerpt)
    {
        var page = channel.ReadGoneIds(after, excerpt.Last);
        var last = Math.Min(page.Last, excerpt.Last);
        return excerpt with { Messages = Array.FindAll(excerpt.Messages, message => message.Sequence <= last), Last = last, GoneIds = page.Ids };
    }

    /// <summary>
    /// Answers a stream that has copied another incarnation, or none yet: up to which sequence the two can have the same messages. Null from a restored mirror
    /// that is still behind that stream, and so cannot tell yet.
    /// </summary>
    public static async Task<StreamExcerpt?> IntroduceAsync(ChannelReplica channel, StreamIncarnation origin, CopyReport report, ulong after)
    {
        // Read first: the mirror notes another origin before it stores a message of that.
        var last = channel.LastSequence;
        var (restored, mirrored) = await channel.QueryAsync(
            static machine => (RestoreMark.Read(machine.Sources), CopyMarks.Read(machine.Sources, OriginGroups.MirrorKey).Origin.Group));
        var isRestored = restored.Group == origin.Group && report.Origin != default;

        // Behind its backup, a mirror that follows the same origin gets the messages again that it had.
        var getsSameMessages = isRestored && channel.Stream?.Mirror is not null && report.Origin.Created == origin.Created
            && mirrored != 0 && mirrored == restored.Mirrored;
        if (getsSameMessages && last < after)
        {
            return null;
        }

        var common = Math.Min(after, isRestored && !getsSameMessages ? restored.Last : channel.LastSequence);
        common = report.LastTimestamp > 0 ? Math.Min(common, FindBefore(channel, report.LastTimestamp + 1)) : common;
        return new StreamExcerpt([], common, channel.CountAfter(common)) { Origin = origin, IsRestored = isRestored };
    }

    /// <summary>The last sequence before the messages that are not older than a time.</summary>
    public static ulong FindBefore(ChannelReplica channel, long time) =>
        channel.TryFindByTime(time, out var first) ? Math.Min(channel.NextHeld(first) - 1, channel.LastSequence) : channel.LastSequence;

    public static StoredMessage ToMessage(in Record record, MessageSubjects subjects) => new(
        record.Sequence, record.Timestamp, Encoding.UTF8.GetString(subjects.Of(record)), record.Headers.ToArray(), record.Payload.ToArray(),
        record.IsEncrypted)
    {
        RawSubject = StoredMessage.RawOf(record.Subject),
    };
}
