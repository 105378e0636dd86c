using Bayou.Grains.Channels;
using Bayou.Grains.Streams;

namespace Bayou.Grains.Feeds;

/// <summary>Mirrors another stream: the same messages with the same sequences and timestamps. Runs on the leader of the mirror.</summary>
internal sealed class MirrorFeed(ChannelReplica channel, OriginReader reader)
{
    public async Task RunAsync(CancellationToken end)
    {
        var copy = new StreamCopy(channel, reader.SubjectOf);
        await copy.BeginAsync();
        var isNew = copy.Last == 0;
        var after = isNew && reader.Origin.StartSequence > 0 ? reader.Origin.StartSequence - 1 : copy.Last;
        var since = isNew ? reader.Origin.StartTime : 0;
        while (!end.IsCancellationRequested)
        {
            var excerpt = await reader.ReadAsync(after, since);
            if (excerpt.Messages.Length > 0)
            {
                await copy.AppendAsync(excerpt.Messages);
            }

            (after, since) = (excerpt.Last, 0);
        }
    }
}
