using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Shared.Transforms;

namespace Bayou.Grains.Backups;

/// <summary>
/// Puts the streams of a backup that copy others before their origins. Where nothing is pinned, no copy is then saved ahead of its origin. And an origin that
/// is restored into a running cluster finds its copies when it opens: otherwise its retention would remove the messages that only they still need.
/// A stream that stores what another one republishes counts as its copy, since such messages wait for no receiver.
/// </summary>
internal static class CopyOrder
{
    public static IEnumerable<SavedChannel> CopiesFirst(IEnumerable<SavedChannel> saved)
    {
        var channels = saved.Select(static channel => new Copy(channel)).ToList();
        AddRepublishers(channels);
        while (channels.Count > 0)
        {
            var first = FindUncopied(channels, static channel => channel.Origins);

            // Where streams copy each other in a circle, those go first that keep their messages anyway: by their limits, or else for a consumer.
            first = first.Count > 0 ? first : channels.FindAll(static channel => !channel.KeepsForReaders);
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
        foreach (var (saved, isRestored) in restored.Select(static one => (one, true)).Concat(absent.Select(static one => (one, false))))
        {
            var channel = new Copy(saved);
            foreach (var origin in channel.DirectOrigins.Where(opened.Contains))
            {
                yield return (origin, saved.Stream);
            }

            if (isRestored && channel.KeepsForReaders)
            {
                opened.Add(saved.Stream);
            }
        }
    }

    private static List<Copy> FindUncopied(List<Copy> channels, Func<Copy, IEnumerable<string>> originsOf)
    {
        var origins = channels.SelectMany(originsOf).ToHashSet(StringComparer.Ordinal);
        return channels.FindAll(channel => !origins.Contains(channel.Saved.Stream));
    }

    private static void AddRepublishers(List<Copy> channels)
    {
        var destinations = new StreamSubjects();
        foreach (var stream in channels.Select(static channel => channel.Settings))
        {
            if (stream?.Republish?.Mapping is { } mapping && SubjectTransform.Parse(mapping.Source, mapping.Destination, out var transform) is null)
            {
                destinations.Add([transform!.Results], stream.Name);
            }
        }

        foreach (var channel in channels)
        {
            channel.Origins.AddRange(channel.Settings is { } stream ? destinations.FindOthers(stream.Subjects, stream.Name) : []);
        }
    }

    /// <summary>A stream or channel with the streams of its own cluster that it gets messages from.</summary>
    private sealed class Copy
    {
        public Copy(SavedChannel saved)
        {
            Saved = saved;
            if (CreateChannel.Parser.ParseFrom(saved.Creation) is { Stream: { } record } creation)
            {
                var stream = Settings = StreamCodec.ToSettings(record, creation.Name, creation.Replicas);
                foreach (var origin in stream.Origins.Where(static origin => origin.IsLocal))
                {
                    Origins.Add(origin.KeyBeside(stream.Name));
                    DirectOrigins.AddRange(origin.Consumer.Length == 0 ? [Origins[^1]] : []);
                }
            }
        }

        public SavedChannel Saved { get; }

        public StreamSettings? Settings { get; }

        public List<string> Origins { get; } = [];

        /// <summary>Those that it reads without a consumer, which would keep the messages for it.</summary>
        public List<string> DirectOrigins { get; } = [];

        public bool KeepsForReaders => Settings is { Retention: not StreamRetention.Limits };
    }
}
