using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Importing;
using Bayou.Import;
using Bayou.Import.RunningServer;
using Bayou.Records.Encryption;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Copies one channel that this silo leads: subscribes on the other server from the last local message on, and acknowledges messages once they are durable. Any
/// change on either side ends the copy with an exception, and a new copy continues.
/// </summary>
internal sealed class ChannelCopy(ChannelReplica channel, SourceSession source, PayloadCipher? cipher, Action<ulong> onReplyLost, Action onProgress)
{
    /// <summary>Enough messages to hide the time that a sync takes, yet few enough to use little memory if they are large.</summary>
    private const int MaxInFlight = 256;

    /// <summary>The longest gap in the sequences that is filled with placeholders; after a longer gap the channel drops its messages and starts over.</summary>
    private const ulong MaxSkipped = 10_000;

    private readonly int _nameBytes = Encoding.UTF8.GetByteCount(channel.Name.Value);

    public async Task RunAsync(CancellationToken stopping)
    {
        await channel.RequireLeadingAsync();
        var cursor = await channel.QueryAsync(static machine => new CopyCursor(machine.LastSequence, machine.LastTimestamp));
        while (!stopping.IsCancellationRequested)
        {
            await using var feed = await source.SubscribeAsync(new FeedRequest
            {
                Channel = channel.Name.Value,
                FirstSequence = cursor.From,
                MaxInFlight = MaxInFlight,
            });
            cursor.OnSubscribed();
            if (channel.MessageCount == 0)
            {
                // An empty channel may get no message that would show that all is well.
                onProgress();
            }

            await FollowAsync(feed, cursor, stopping);
        }
    }

    /// <summary>Copies messages from a feed; returns when a new subscription to the other server is needed.</summary>
    private async Task FollowAsync(LiveSubscription feed, CopyCursor cursor, CancellationToken stopping)
    {
        var isWhole = true;
        while (isWhole && await feed.Messages.WaitToReadAsync(stopping))
        {
            var places = new List<ChannelSlot>();
            var taken = new List<ulong>();
            while (isWhole && feed.Messages.TryRead(out var next))
            {
                isWhole = await TryTakeAsync(next, cursor, places);
                taken.Add(next.Message.Sequence);
            }

            await channel.CopyAsync(ImportedBatches.Encode(places, _nameBytes, term: 0, cipher));
            places.FindAll(static place => place.LosesReply).ForEach(place => onReplyLost(place.Message.Sequence));
            await feed.AcknowledgeAsync(taken);
            onProgress();
        }
    }

    /// <summary>Takes the next message of the feed; false if an earlier message has not arrived.</summary>
    private async ValueTask<bool> TryTakeAsync(FeedMessage next, CopyCursor cursor, List<ChannelSlot> places)
    {
        var (message, expected) = (next.Message, cursor.Next);
        var step = cursor.Take(message.Sequence, message.Timestamp);
        if (step == CursorVerdict.AppendBehindGap)
        {
            // This is the feed's first new message, so no message is waiting in the places list.
            await SkipAsync(expected, message, places);
        }

        if (step is CursorVerdict.Append or CursorVerdict.AppendBehindGap)
        {
            places.Add(new ChannelSlot(message, IsMissing: false));
        }

        return step != CursorVerdict.AskAgain;
    }

    /// <summary>
    /// A gap of a few sequences means damage on the other server. A long gap is what that server removed by its limits while copying was interrupted: then it
    /// no longer has any of the messages that are here, either.
    /// </summary>
    private async Task SkipAsync(ulong first, SourceMessage next, List<ChannelSlot> places)
    {
        if (channel.MessageCount == 0 || next.Sequence - first > MaxSkipped)
        {
            await channel.BeginMirrorAsync(next.Sequence);
            return;
        }

        for (var sequence = first; sequence < next.Sequence; sequence++)
        {
            places.Add(new ChannelSlot(new SourceMessage(sequence, next.Timestamp, default, default), IsMissing: true));
        }
    }
}
