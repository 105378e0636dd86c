using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Import.JetStream;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// Decides what a start does about the streams of nats-server in <c>store_dir</c>. They are taken over, or have been in their present state, or the start is
/// refused: a server that passed over them would be healthy with the wrong data. Only a store that has no <see cref="CreationNote"/> goes on with a warning.
/// </summary>
internal static class TakeoverChoice
{
    /// <summary>The files of nats-server that a start has to take over; null if there are none.</summary>
    /// <exception cref="IOException">There are streams that the start can neither take over nor pass over.</exception>
    /// <exception cref="UnauthorizedAccessException">There may be such streams.</exception>
    public static LocalFiles? FindDue(ServerOptions options, bool namesDirectory, Action<string> warn)
    {
        RequireLastingDirectory(options, namesDirectory);
        if (options is not { Role: ServerRole.Server, Gateway.JetStream.IsEnabled: true })
        {
            return null;
        }

        var (directory, isInFiles) = (options.Streaming.Directory, options.Streaming.Store == StoreKind.File);
        var isNew = isInFiles && !StagedStore.Exists(directory);
        if (options.Gateway.JetStream.StoreDirectory is not { } source)
        {
            if (isInFiles && !TakeoverNote.Exists(directory))
            {
                LookAtDefaultDirectory(options, refuses: isNew && !namesDirectory && directory == new StreamingOptions().Directory, warn);
            }

            return null;
        }

        if (isNew && options.Peers is null or { ByRoutes: true })
        {
            return StoreTakeover.FindFiles(source, options);
        }

        var (refuses, isTakenOver) = (isNew || (isInFiles && CreationNote.Exists(directory)), TakeoverNote.Exists(directory));
        LocalFiles? unread;
        try
        {
            unread = StoreTakeover.FindFiles(source, options) is { } files && !(isTakenOver && TakeoverNote.Matches(directory, files)) ? files : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && (isTakenOver || !refuses))
        {
            // A takeover often runs as nats-server's user, and the server later as its own.
            warn($"The files of nats-server in {source} cannot be looked at: {exception.Message}");
            return null;
        }

        if (unread is not null)
        {
            var sight = isTakenOver ? "nats-server has written there since they were taken over"
                : isInFiles && !isNew ? $"{Path.GetFullPath(directory)} has a store of Bayou already"
                : "a start takes them over only into files, and not in a cluster of streaming.cluster";
            var line = $"The streams of nats-server in {unread.Name} are not read: {sight}. Nothing is merged. To make a new store from them, run "
                + $"\"bayou import --from {source} -dir NEW\" with the flags of this server, and start it with -dir NEW. "
                + "To go on without them, move them out of the way.";
            warn(refuses ? throw new IOException(line) : line);
        }

        return null;
    }

    /// <exception cref="IOException">A new store would lie beside the volume of nats-server.</exception>
    public static void RequireLastingDirectory(ServerOptions options, bool namesDirectory)
    {
        if (options is { Role: ServerRole.Server, Streaming.Store: StoreKind.File, Gateway.JetStream.StoreDirectory: { } source } && !namesDirectory
            && !StagedStore.Exists(options.Streaming.Directory) && Path.GetFullPath(Path.Combine(source, LocalFiles.Folder)) is var inner && IsElsewhere(inner))
        {
            throw new IOException(
                $"{inner} is a volume of its own, or leads elsewhere, and a new store would lie beside it, where it may not last. To keep it on that volume, "
                    + $"set -dir {Path.Combine(inner, "bayou")}. To keep it beside, set -dir {Path.GetFullPath(source)}.");
        }
    }

    /// <summary>nats-server writes only into this folder, so a container may have its volume there, and nothing that lasts around it.</summary>
    private static bool IsElsewhere(string folder) => Directory.Exists(folder) && RunningNatsServer.RealPathOf(folder) is var real
        && (Path.GetDirectoryName(real) != RunningNatsServer.RealPathOf(Path.GetDirectoryName(folder)!) || Environment.GetLogicalDrives().Contains(real));

    /// <summary>
    /// Every nats-server of the machine that has no <c>store_dir</c> uses that directory, and any user can write there. So its streams are not taken over
    /// unasked, and stop no server that has a store, or was told where to make one.
    /// </summary>
    private static void LookAtDefaultDirectory(ServerOptions options, bool refuses, Action<string> warn)
    {
        var usual = Path.Combine(Path.GetTempPath(), "nats");
        var advice = $"To take them over into a new store, set store_dir: \"{usual}\". If they are another server's, name this server's directory in store_dir";
        LocalFiles? unread;
        try
        {
            unread = StoreTakeover.FindFiles(usual, options);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            warn($"A nats-server without store_dir may have left streams in {usual}, which this user cannot read. {advice}");
            return;
        }

        if (unread is not null)
        {
            var line = $"The streams of nats-server in {unread.Name} are not read: the configuration has no store_dir. {advice}";
            warn(refuses ? throw new IOException(line) : line);
        }
    }
}
