using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;

namespace Bayou.Grains.Backups;

/// <summary>
/// Puts the streams of a backup that copy others before their origins. Where nothing is pinned, no copy is then saved ahead of its origin. And an origin that
/// is restored into a running cluster finds its copies when it opens: otherwise its retention would remove the messages that only they still need.
/// </summary>
internal static class CopyOrder
{
    public static IEnumerable<SavedChannel> CopiesFirst(IEnumerable<SavedChannel> saved)
    {
        var channels = saved.Select(static channel => (Saved: channel, Origins: OriginsOf(channel, withConsumers: true))).ToList();
        while (channels.Count > 0)
        {
            var origins = channels.SelectMany(static channel => channel.Origins).ToHashSet(StringComparer.Ordinal);
            var byTurn = channels.ToLookup(channel => !origins.Contains(channel.Saved.Stream));

            // Where streams copy each other in a circle, those go first that keep their messages anyway.
            byTurn = byTurn.Contains(true) ? byTurn : channels.ToLookup(static channel => !KeepsForReaders(channel.Saved));
            foreach (var channel in byTurn.Contains(true) ? byTurn[true] : channels)
            {
                yield return channel.Saved;
            }

            channels = byTurn.Contains(true) ? [.. byTurn[false]] : [];
        }
    }

    /// <summary>Finds the origins that would open without one of their copies, and keep messages only for readers that they know.</summary>
    /// <param name="restored">The streams in the order of their restores.</param>
    /// <param name="absent">Streams of the backup that are neither restored nor in the cluster.</param>
    public static IEnumerable<(string Origin, string Copy)> FindUnserved(IEnumerable<SavedChannel> restored, IEnumerable<SavedChannel> absent)
    {
        var opened = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (channel, isRestored) in restored.Select(static one => (one, true)).Concat(absent.Select(static one => (one, false))))
        {
            foreach (var origin in OriginsOf(channel, withConsumers: false).Where(opened.Contains))
            {
                yield return (origin, channel.Stream);
            }

            if (isRestored && KeepsForReaders(channel))
            {
                opened.Add(channel.Stream);
            }
        }
    }

    private static bool KeepsForReaders(SavedChannel channel) => SettingsOf(channel) is { Retention: not StreamRetention.Limits };

    /// <summary>A copy that reads by a consumer of its origin has its messages kept by that.</summary>
    private static string[] OriginsOf(SavedChannel channel, bool withConsumers) => SettingsOf(channel) is not { } stream ? []
        : [.. (stream.Mirror is { } mirror ? [mirror] : stream.Sources)
            .Where(origin => origin.IsLocal && (withConsumers || origin.Consumer.Length == 0)).Select(origin => origin.KeyBeside(stream.Name))];

    private static StreamSettings? SettingsOf(SavedChannel channel) => CreateChannel.Parser.ParseFrom(channel.Creation) is { Stream: { } stream } creation
        ? StreamCodec.ToSettings(stream, creation.Name, creation.Replicas)
        : null;
}
