using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;

namespace Bayou.Grains.Restores;

/// <summary>Holds a backup against a running cluster, so that a restore is refused before it changes anything, and puts its steps in order.</summary>
public sealed class RestorePlan
{
    private readonly ILookup<string, SavedChannel> _present;
    private readonly List<SavedChannel> _order;

    private RestorePlan(SavedGeneration backup, IEnumerable<SavedChannel> present)
    {
        _present = present.ToLookup(static channel => channel.Stream, StringComparer.Ordinal);
        (Missing, Existing) = (backup.Where(channel => !RivalsOf(channel).Any()), backup.Where(channel => RivalsOf(channel).Any()));
        _order = [.. CopyOrder.CopiesFirst(Missing.Content.Channels.Reverse())];
    }

    /// <summary>The part of the backup that the cluster lacks.</summary>
    public SavedGeneration Missing { get; }

    /// <summary>The part that it has by the same names.</summary>
    public SavedGeneration Existing { get; }

    /// <summary>
    /// Each missing stream on its own. An account's streams of MQTT are one step: between two of them a device could connect, and have the others made empty.
    /// </summary>
    public IEnumerable<SavedGeneration[]> Steps => _order
        .GroupBy(static channel => ServerStreams.IsOfMqtt(channel.Stream) ? (ChannelKey.Parse(channel.Name).Account, "") : ("", channel.Name))
        .Select(step => step.Select(Missing.Only).ToArray());

    /// <summary>Makes the plan. Only a restore that skips existing channels reads them, since any other is refused for them anyway.</summary>
    /// <exception cref="IOException">The cluster has a part of a stream, from a restore that is not finished.</exception>
    public static async Task<RestorePlan> MakeAsync(SavedGeneration backup, IBackupSource cluster, bool skipsExisting)
    {
        var plan = new RestorePlan(backup, Generation.Parser.ParseFrom((await cluster.ListAsync(ChannelPattern.All)).Span).Channels);
        foreach (var rival in backup.Content.Channels.SelectMany(plan.RivalsOf))
        {
            if (rival.IsUnfinished)
            {
                throw new IOException($"An earlier restore of {rival.Stream} is not finished. If it has broken off, delete the stream.");
            }

            if (skipsExisting && rival.MustBeOpen && await IsHalfRestoredAsync(rival, cluster))
            {
                throw new IOException(BackupRemarks.Closed(rival).Text);
            }
        }

        return plan;
    }

    /// <exception cref="IOException">A stream of the cluster has subjects of a missing one.</exception>
    public void RequireFreeSubjects()
    {
        var taken = new StreamSubjects();
        foreach (var present in StreamsOf(_present.SelectMany(static channels => channels)))
        {
            taken.Add(present.Subjects, present.Name);
        }

        foreach (var saved in StreamsOf(Missing.Content.Channels))
        {
            if (taken.FindOthers(saved.Subjects, saved.Name).FirstOrDefault() is { } other)
            {
                throw new IOException($"Stream {other} has subjects of stream {saved.Name} in the backup, and nothing was changed.");
            }
        }
    }

    /// <summary>Returns a sentence for each stream that would drop the messages of a copy which is not restored with it.</summary>
    /// <exception cref="IOException">Such a copy is restored too, but cannot come first.</exception>
    public List<string> FindUnservedCopies()
    {
        if (CopyOrder.FindUnserved(_order, absent: []).FirstOrDefault() is ({ } origin, { } copy))
        {
            throw new IOException(
                $"Streams copy each other in a circle, and {origin} would drop what it keeps for {copy}. Nothing was changed. Restore into a new store.");
        }

        return [.. CopyOrder.FindUnserved(_order, Missing.Unselected.Where(channel => !_present.Contains(channel.Stream)))
            .Select(static pair => $"Stream {pair.Origin} may drop the messages that it keeps for {pair.Copy}, unless you restore {pair.Copy} first.")];
    }

    private static async Task<bool> IsHalfRestoredAsync(SavedChannel channel, IBackupSource cluster)
    {
        try
        {
            var present = new ChannelBackup(cluster, channel);
            return await present.CaptureAsync() && present.IsHalfRestored;
        }
        catch (ChannelNotReadException)
        {
            // A channel whose servers are down must not keep the others from being restored.
            return false;
        }
    }

    private static IEnumerable<StreamRecord> StreamsOf(IEnumerable<SavedChannel> channels) =>
        channels.Where(static channel => !channel.Creation.IsEmpty).Select(static channel => CreateChannel.Parser.ParseFrom(channel.Creation).Stream);

    /// <summary>Two channels of NATS Streaming, such as a.b and a_b, may have one name as streams.</summary>
    private IEnumerable<SavedChannel> RivalsOf(SavedChannel saved) =>
        _present[saved.Stream].Where(other => other.Name == saved.Name || !other.Creation.IsEmpty || !saved.Creation.IsEmpty);
}
