using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// The number that stands for a leaf without a domain in the names of a copy's consumers, so that alike leaves do not share them. It is logged before the
/// stream copies anything, and never changes. A copy that an earlier version or nats-server has begun gets none, and so keeps its consumers.
/// </summary>
internal static class SiteMark
{
    private const string Key = "\nsite";

    /// <summary>Reads the number of a stream, and logs one first if that is due; 0 for none. Several jobs may ask at once.</summary>
    public static async Task<ulong> FindAsync(ChannelReplica channel, StreamSettings stream, FeedServices services)
    {
        // The first query waits until the entries of earlier leaders are applied. Another job logs the mark before it copies, so the mark is read last.
        var hasCopied = await channel.QueryStreamAsync(tail => !tail.Sources.IsEmpty || (stream.Mirror is not null && tail.Messages.NextSequence > 1));
        var (hasMarks, logged) = await channel.QueryAsync(static machine => (machine.Sources.Count > 0, machine.Sources.GetValueOrDefault(Key)));
        var site = hasCopied || hasMarks ? 0 : services.Remote.NumberSite(stream);
        if (site == 0 || services.Host.Services.Level.KnownByAll(services.Host.Services.Peers.Current.Silos.Keys) < FormatLevels.SiteMarks)
        {
            return logged;
        }

        // After a way back an earlier version would make other consumers. A new copy ends that way, once all servers are up. An upgrade alone does not.
        var isNew = stream.Created >= services.Started;
        if (isNew)
        {
            await services.Host.RequireLevelAsync(FormatLevels.SiteMarks);
        }
        else if (services.Host.Level < FormatLevels.SiteMarks)
        {
            return logged;
        }

        // An earlier version may have made consumers that have never brought a message. They are deleted once their successors exist.
        var former = services.Remote.NameConsumers(stream, site: 0);
        var doubted = isNew ? [] : former.Used;
        await channel.LogSourcesAsync(tail =>
            tail.Sources.Restore([new(Key, site), .. doubted.Select(one => ConsumerMarks.Write(former.Owner, one, mayExist: true))]));
        return site;
    }

    /// <summary>Raises the format level for a mark that was logged while a server was away; false while that cannot be done.</summary>
    public static async Task<bool> TryRaiseLevelAsync(ulong site, FeedServices services) =>
        site == 0 || await services.Host.RequireLevelAsync(FormatLevels.SiteMarks) is null;
}
