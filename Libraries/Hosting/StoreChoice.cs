using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import.JetStream;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Hosting;

/// <summary>
/// Finds the data of a server that releases up to 0.4.0 have run. They chose between <c>store_dir</c> and the default directory by whether the latter
/// existed, so the data may be in the one that the configuration does not name. In every other case the configuration holds.
/// </summary>
internal static class StoreChoice
{
    /// <summary>The configuration with the directory that the server is to use, and a warning if the other directory matters.</summary>
    /// <exception cref="IOException">Both directories have data.</exception>
    public static LoadResult Settle(LoadResult loaded)
    {
        if (loaded is not { Options: { } options, FormerDirectory: { } formerPath } || !HasStore(formerPath))
        {
            return loaded;
        }

        var (namedPath, isClustered) = (options.Streaming.Directory, options.Peers is not null);
        var (named, former) = (Path.GetFullPath(namedPath), Path.GetFullPath(formerPath));
        var unused = $"The store in {former} is not used: the configuration names {named}. Remove it if it is not needed, or start on it with -dir {former}";
        if (HasStore(named) && ChoiceNote.Holds(named))
        {
            return Warn(loaded, unused);
        }

        var inFormer = Look(former, isClustered);
        if (!inFormer.HasData)
        {
            return loaded;
        }

        var inNamed = Look(named, isClustered);
        if (inNamed.HasData)
        {
            // A link to the same directory, or an exact copy of it, leaves nothing to choose. Released servers also obeyed a default directory that was named.
            var isSame = inNamed.Survey is not null && inNamed.Survey == inFormer.Survey;
            return isSame || formerPath == options.Gateway.JetStream.StoreDirectory ? loaded : throw new IOException(
                $"Both {named}, which store_dir names, and {former} have data of Bayou, and nothing is merged. Earlier releases used the second one whenever "
                    + "it existed. Move the one that is not needed out of the way, or name the right one with -dir.");
        }

        // Streams of nats-server wait for their takeover, unless the other store has come from them or is part of a cluster.
        if (!inFormer.IsMember && !TakeoverNote.Exists(former) && options.Gateway.JetStream.IsEnabled && LocalFiles.Find(named) is not null)
        {
            return Warn(loaded, unused);
        }

        return Warn(
            InDirectory(loaded, formerPath),
            $"The configuration names {named}, but the data is in {former}, where an earlier release kept it. The server goes on there. To move the data, "
                + $"stop the server, remove any empty store of Bayou from {named}, and move all files of {former} into it. To stay, set -dir {former}");
    }

    /// <summary>Makes a reload name the directory that the start has chosen, for as long as the configuration names the same one as then.</summary>
    public static Func<LoadResult> KeepOnReload(Func<LoadResult> reload, ServerOptions configured, ServerOptions chosen) => () =>
        reload() is var next && next.Options?.Streaming.Directory == configured.Streaming.Directory ? InDirectory(next, chosen.Streaming.Directory) : next;

    private static bool HasStore(string directory) => StagedStore.Exists(directory) || TakeoverNote.Exists(directory);

    private static LoadResult Warn(LoadResult loaded, string warning) => loaded with { Warnings = [.. loaded.Warnings, warning] };

    private static LoadResult InDirectory(LoadResult loaded, string directory) =>
        loaded with { Options = loaded.Options! with { Streaming = loaded.Options.Streaming with { Directory = directory } } };

    /// <summary>A store without channels, as a failed start has left it, has no data. One that has had peers does: they count on its votes.</summary>
    private static Contents Look(string directory, bool isClustered)
    {
        if (!HasStore(directory))
        {
            return new Contents(HasData: false, IsMember: false, Survey: null);
        }

        try
        {
            using var disk = new RealDisk(directory);
            StagedStore.Finish(directory, disk);
            var survey = StoreSurvey.Of(disk);
            var isMember = isClustered && survey is { Level: >= FormatLevels.Growth };
            return new Contents(survey is { HasChannels: true } || isMember || TakeoverNote.Exists(directory), isMember, survey);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A store that is in use, damaged or closed to this user may have anything. If it is chosen, opening it tells what is wrong.
            return new Contents(HasData: true, IsMember: false, Survey: null);
        }
    }

    private sealed record Contents(bool HasData, bool IsMember, StoreSurvey? Survey);
}
