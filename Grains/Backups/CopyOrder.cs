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
        var channels = saved.Select(static channel => new Copy(channel, OriginsOf(channel, withConsumers: true), OriginsOf(channel, withConsumers: false)))
            .ToList();
        while (channels.Count > 0)
        {
            var first = FindUncopied(channels, static channel => channel.Origins);

            // Where streams copy each other in a circle, those go first that keep their messages anyway: by their limits, or else for a consumer.
            first = first.Count > 0 ? first : channels.FindAll(static channel => !KeepsForReaders(channel.Saved));
            first = first.Count > 0 ? first : FindUncopied(channels, static channel => channel.DirectOrigins);
            first = first.Count > 0 ? first : channels;
            foreach (var channel in first)
            {
                yield return channel.Saved;
            }

            channels = [.. channels.Except(first)];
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

    private static List<Copy> FindUncopied(List<Copy> channels, Func<Copy, string[]> originsOf)
    {
        var origins = channels.SelectMany(originsOf).ToHashSet(StringComparer.Ordinal);
        return channels.FindAll(channel => !origins.Contains(channel.Saved.Stream));
    }

    private static bool KeepsForReaders(SavedChannel channel) => SettingsOf(channel) is { Retention: not StreamRetention.Limits };

    /// <summary>A copy that reads by a consumer of its origin has its messages kept by that.</summary>
    private static string[] OriginsOf(SavedChannel channel, bool withConsumers) => SettingsOf(channel) is not { } stream ? []
        : [.. (stream.Mirror is { } mirror ? [mirror] : stream.Sources)
            .Where(origin => origin.IsLocal && (withConsumers || origin.Consumer.Length == 0)).Select(origin => origin.KeyBeside(stream.Name))];

    private static StreamSettings? SettingsOf(SavedChannel channel) => CreateChannel.Parser.ParseFrom(channel.Creation) is { Stream: { } stream } creation
        ? StreamCodec.ToSettings(stream, creation.Name, creation.Replicas)
        : null;

    /// <summary>A stream with all its origins, and with those that it reads without a consumer.</summary>
    private sealed class Copy(SavedChannel saved, string[] origins, string[] directOrigins)
    {
        public SavedChannel Saved => saved;

        public string[] Origins => origins;

        public string[] DirectOrigins => directOrigins;
    }
}
