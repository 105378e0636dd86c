using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Replication.Formation;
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
    /// <exception cref="IOException">It is not certain which directory has the server's data.</exception>
    public static LoadResult Settle(LoadResult loaded)
    {
        if (loaded is not { Options: { } options, FormerDirectory: { } formerPath } || !HasStore(formerPath))
        {
            return loaded;
        }

        var (named, former) = (Path.GetFullPath(options.Streaming.Directory), Path.GetFullPath(formerPath));
        if (HasStore(named) && (RealPathOf(named) == RealPathOf(former) || MountProbe.AreOne(named, former)))
        {
            return loaded;
        }

        var unused = $"The store in {former} is not used: the configuration names {named}. To start on it instead, set -dir {former}";

        // A takeover into the default directory leaves the note there, and a copy of that directory was never chosen.
        var wasChosen = HasStore(named) && ChoiceNote.Holds(named) && !ChoiceNote.Holds(former);
        if (wasChosen && Look(named, options.Peers).HasData)
        {
            return Warn(loaded, unused);
        }

        var inFormer = Look(former, options.Peers);
        if (!inFormer.HasData)
        {
            return loaded;
        }

        if (wasChosen)
        {
            // The note may be from a start with a mistaken configuration.
            throw new IOException(
                $"A server has run in {named}, which the configuration names, but that store is empty and {former} has data of Bayou. To use the data, "
                    + $"set -dir {former}. If it belongs to another server, move it out of the way.");
        }

        if (Look(named, options.Peers).HasData)
        {
            // Released servers also obeyed a default directory that was named.
            return formerPath == options.Gateway.JetStream.StoreDirectory ? Warn(loaded, unused) : throw new IOException(
                $"Both {named}, which store_dir names, and {former} have data of Bayou, and nothing is merged. Earlier releases used the second one whenever "
                    + "it existed. Move the one that is not needed out of the way, or name the right one with -dir.");
        }

        // No release has kept this data here against its configuration. It may be another server's, or this one's before its configuration changed.
        if (CreationNote.Exists(former))
        {
            throw new IOException(
                $"The configuration names {named}, which has no data of Bayou, but {former} has. To use that data, set -dir {former}. To leave it alone, "
                    + $"set -dir {named}, or move {former} out of the way.");
        }

        // Either the streams of nats-server are stale or the other store is from a trial. Only a takeover or a cluster shows that the store is the real one.
        if (!inFormer.IsMember && !TakeoverNote.Exists(former) && options.Gateway.JetStream.IsEnabled && StoreTakeover.FindFiles(named, options) is not null)
        {
            throw new IOException(
                $"{named} has streams of nats-server, and {former} has data of Bayou. Earlier releases used the second one whenever it existed. To go on "
                    + $"there, set -dir {former}. To take over the streams of nats-server instead, move {former} out of the way.");
        }

        return Warn(
            InDirectory(loaded, formerPath),
            $"The configuration names {named}, but the data is in {former}, where an earlier release kept it. The server goes on there. To move the data, "
                + $"stop the server, remove any empty store of Bayou from {named}, and move all files of {former} into it. To stay, set -dir {former}");
    }

    /// <summary>
    /// Makes a reload name the directory that the start has chosen, for as long as the configuration names the same one as then. A reload that turns JetStream
    /// on restarts the server, so it throws if that start would refuse the files of nats-server.
    /// </summary>
    public static Func<LoadResult> KeepOnReload(Func<LoadResult> reload, ServerOptions configured, ServerOptions chosen) => () =>
    {
        var next = reload();
        next = next.Options?.Streaming.Directory == configured.Streaming.Directory ? InDirectory(next, chosen.Streaming.Directory) : next;
        if (!chosen.Gateway.JetStream.IsEnabled && next.Options is { } options)
        {
            TakeoverChoice.FindDue(options, next.NamesDirectory, static _ => { });
        }

        return next;
    };

    /// <summary>Makes the choices of a start for <c>-t</c>, without opening a store, and returns the warnings.</summary>
    /// <exception cref="IOException">The start would fail.</exception>
    public static IReadOnlyList<string> Rehearse(LoadResult loaded)
    {
        List<string> warnings = [.. loaded.Warnings];
        try
        {
            var settled = Settle(loaded);
            var options = settled.Options!;
            warnings = [.. settled.Warnings];
            if (options is { Role: ServerRole.Server, Streaming: { Store: StoreKind.File, Directory: var directory } } && !loaded.MayDeferStore
                && !StagedStore.Exists(directory) && (new MissingFolders(directory).FindObstacle() ?? StagedStore.FindUnfinished(directory)) is { } obstacle)
            {
                throw new IOException(obstacle);
            }

            // No refusal, since the configuration of the old server is tested before its store is imported.
            if (options is { Role: ServerRole.Server, Streaming: { Store: StoreKind.File, Directory: var old } } && !StagedStore.Exists(old)
                && SourceStore.Exists(old))
            {
                warnings.Add($"{old} has a store of nats-streaming-server, on which Bayou does not start: run \"bayou import\" with a new -dir first");
            }

            TakeoverChoice.FindDue(options, loaded.NamesDirectory, warnings.Add);
        }
        catch (UnauthorizedAccessException exception)
        {
            // The server may run as another user than the test.
            warnings.Add(exception.Message);
        }

        return warnings;
    }

    private static string RealPathOf(string directory) => RunningNatsServer.RealPathOf(Path.TrimEndingDirectorySeparator(directory));

    /// <summary>Whether a store has had peers. A server alone founds a cluster too, whose id follows from its own.</summary>
    private static bool IsMember(StoreSurvey survey, PeerOptions peers) =>
        DirectoryLocation.HasGrown(survey)
        || (!peers.ByRoutes && survey.Identity.Cluster != Guid.Empty && survey.Identity.Cluster != LoneCluster.IdOf(survey.Identity.Silo));

    private static bool HasStore(string directory) => StagedStore.Exists(directory) || TakeoverNote.Exists(directory);

    private static LoadResult Warn(LoadResult loaded, string warning) => loaded with { Warnings = [.. loaded.Warnings, warning] };

    private static LoadResult InDirectory(LoadResult loaded, string directory) =>
        loaded with { Options = loaded.Options! with { Streaming = loaded.Options.Streaming with { Directory = directory } } };

    /// <summary>A store without channels, as a failed start has left it, has no data. One that has had peers does: they count on its votes.</summary>
    private static Contents Look(string directory, PeerOptions? peers)
    {
        if (!HasStore(directory))
        {
            return new Contents(HasData: false, IsMember: false);
        }

        try
        {
            using var disk = new RealDisk(directory);
            StagedStore.Finish(directory, disk);
            var survey = StoreSurvey.Of(disk);
            var isMember = peers is not null && survey is not null && IsMember(survey, peers);
            return new Contents(survey is { HasChannels: true } || isMember || TakeoverNote.Exists(directory), isMember);
        }
        catch (StoreInUseException)
        {
            // Its own server runs while the configuration is tested. A second start fails on the lock.
            return new Contents(HasData: true, IsMember: peers is not null);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            // A store that is damaged or closed to this user may hold data. If it is chosen, opening it tells what is wrong.
            return new Contents(HasData: true, IsMember: false);
        }
    }

    private sealed record Contents(bool HasData, bool IsMember);
}
