using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;

namespace Bayou.Grains.Restores;

/// <summary>Checks the subjects of all streams of a backup against a running cluster, so that a restore is refused before it changes anything.</summary>
public static class SubjectConflicts
{
    /// <exception cref="IOException">A stream of the cluster has subjects of one in the backup.</exception>
    public static async Task RequireNoneAsync(SavedGeneration backup, IBackupSource cluster)
    {
        var taken = new StreamSubjects();
        foreach (var present in StreamsOf(Generation.Parser.ParseFrom((await cluster.ListAsync(ChannelPattern.All)).Span)))
        {
            taken.Add(present.Subjects, present.Name);
        }

        foreach (var saved in StreamsOf(backup.Content))
        {
            if (taken.FindOther(saved.Subjects, saved.Name) is { } other)
            {
                throw new IOException($"Stream {other} has subjects of stream {saved.Name} in the backup, and nothing was changed.");
            }
        }
    }

    private static IEnumerable<StreamRecord> StreamsOf(Generation generation) => generation.Channels
        .Where(static channel => !channel.Creation.IsEmpty).Select(static channel => CreateChannel.Parser.ParseFrom(channel.Creation).Stream);
}
