using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>
/// Reads the streams of a stopped JetStream cluster from the directories of its servers. The log of the metadata says what exists. Each stream and consumer
/// comes from the server that is furthest with it, with what its Raft log has beyond the files.
/// </summary>
/// <param name="servers">The directories that are at hand.</param>
/// <param name="map">Applies the transform of a stream.</param>
/// <param name="report">Takes what cannot be read.</param>
/// <param name="note">Takes what is left out on purpose.</param>
public sealed class NatsCluster(IReadOnlyList<NatsDirectory> servers, SubjectMapper map, Action<Damage> report, Action<string> note)
{
    /// <summary>Number of servers that the cluster had.</summary>
    public int Size { get; } = servers.Max(static server => PeersOf(server).Count);

    private bool IsComplete => servers.Count >= Size;

    /// <summary>The ids of the servers that a server has known as its cluster, its own included.</summary>
    /// <exception cref="SourceException">Its note of them is damaged.</exception>
    public static IReadOnlyList<string> PeersOf(NatsDirectory server)
    {
        try
        {
            return RaftLog.ReadPeers(server.Groups!.Open(NatsDirectory.MetaGroup));
        }
        catch (InvalidDataException exception)
        {
            throw new SourceException($"The list of the cluster's servers in {server.Name} cannot be read: {exception.Message}.", exception);
        }
    }

    /// <exception cref="SourceException">The keys do not fit, or the log of the metadata cannot be read.</exception>
    public IEnumerable<NatsStream> ReadStreams()
    {
        var assignments = ReadAssignments();
        foreach (var server in servers)
        {
            foreach (var (account, name) in server.StreamNames.Where(stream => !assignments.Has(stream.Account, stream.Stream)))
            {
                note($"Stream {account} > {name} in {server.Name} is left out: the cluster has deleted it");
            }
        }

        return assignments.Streams.Select(Read);
    }

    /// <summary>
    /// The copies that are not left over from a deleted stream or consumer of the same name: they are in the present group, or no older than it. One whose
    /// time is off for another reason counts if it is the newest, and no server that is missing can have the right one.
    /// </summary>
    private static List<Copy<T>> Current<T>(List<Copy<T>> copies, Assignment assignment, bool isComplete) =>
        copies.FindAll(copy => copy.Log is not null || copy.Created >= assignment.Description.Created) is { Count: > 0 } current ? current
        : isComplete ? [.. copies.OrderBy(static copy => copy.Created).TakeLast(1)]
        : [];

    /// <summary>
    /// Whether an ack in a consumer's log has removed its message, which a kill may have left in the files. From 2.11 on, the server finds such messages by
    /// the progress of the consumers.
    /// </summary>
    private static bool IsDone(ulong sequence, Description stream, List<NatsConsumer> consumers) => stream.RequiredLevel is null
        && stream.Config.Text("retention") is var retention and ("workqueue" or "interest")
        && consumers.TrueForAll(consumer => consumer.Progress?.Pending.Contains(sequence) != true
            && (retention == "workqueue" || consumer.Progress?.LastSent >= sequence));

    private Assignments ReadAssignments()
    {
        var (assignments, furthest) = (new Assignments(), servers[0]);
        try
        {
            (furthest, var log) = servers.Select(static server => (server, Log: OpenLog(server, NatsDirectory.MetaGroup)!)).MaxBy(static copy => copy.Log.End);
            foreach (var entry in log.Read(report))
            {
                assignments.Apply(entry);
            }

            return assignments;
        }
        catch (InvalidDataException exception)
        {
            throw new SourceException($"The log of the cluster's metadata in {furthest.Name} cannot be read: {exception.Message}.", exception);
        }
    }

    private static RaftLog? OpenLog(NatsDirectory server, string group)
    {
        if (!server.Groups!.Has(group))
        {
            return null;
        }

        // Without this a wrong key would look like damage in every block.
        var (folder, keys) = (server.Groups.Open(group), server.KeysOf(group));
        return folder.Read("meta.key") is { } file && keys.Open(file, group) is null ? throw keys.Refuse(folder.Path) : new RaftLog(server.Groups, group, keys);
    }

    private NatsStream Read(AssignedStream stream)
    {
        var (assignment, config) = (stream.Assignment, stream.Assignment.Description.Config);
        var copies = Current(
            [.. from server in config.Text("storage") == "memory" ? [] : servers
                let folder = server.OpenStream(stream.Account, stream.Name)
                where folder is not null
                select new Copy<StreamFolder>(server, folder, folder.Description.Created, OpenLog(server, assignment))],
            assignment,
            IsComplete);
        var best = copies.OrderBy(static copy => (copy.Files.Messages.LastSequence, copy.Log?.End ?? default)).LastOrDefault();
        var (folders, acknowledged) = (copies.ConvertAll(static copy => (copy.Server, Consumers: copy.Files.Folder.Open("obs"))), new List<ulong>());
        var consumers = stream.Consumers.Select(consumer => Read(stream, consumer.Key, consumer.Value, folders, acknowledged)).ToList();
        if (best is not null)
        {
            var log = copies.Select(static copy => copy.Log).OfType<RaftLog>().MaxBy(static log => log.End);
            var changes = log is null ? null : Replay(
                log, () => new StreamReplay(stream, best.Files.Messages, log, copies.Count >= assignment.Peers.Count, map, report).Run(), otherwise: null);
            changes?.Deleted.AddRange(acknowledged.Where(sequence => sequence <= changes.LastSequence && IsDone(sequence, assignment.Description, consumers)));
            best.Files.Messages.Settle(config, changes);
        }

        return new NatsStream(stream.Account, stream.Name, assignment.Description, best?.Files.Messages, consumers)
        {
            IsEncrypted = copies.Exists(static copy => copy.Files.Description.Key is not null),
            Server = best?.Server.Name ?? "",
            Peers = assignment.Peers,
        };
    }

    private NatsConsumer Read(
        AssignedStream stream, string name, Assignment assignment, List<(NatsDirectory Server, NatsFolder Consumers)> folders, List<ulong> acknowledged)
    {
        var copies = Current(
            [.. from folder in folders
                let consumer = folder.Server.ReadConsumer(folder.Consumers, stream.Account, stream.Name, name)
                where consumer is not null
                select new Copy<NatsConsumer>(folder.Server, consumer, consumer.Description.Created, OpenLog(folder.Server, assignment))],
            assignment,
            IsComplete);
        var best = copies.OrderBy(static copy => (copy.Log?.End ?? default, copy.Files.Progress?.Deliveries ?? 0)).LastOrDefault();
        var progress = best?.Files.Progress;
        return new NatsConsumer(name, assignment.Description, best?.Log is { } log
            ? Replay(log, () => ConsumerReplay.Apply(progress, log.Read(report), assignment.Description, acknowledged), otherwise: progress)
            : progress);
    }

    private RaftLog? OpenLog(NatsDirectory server, Assignment assignment)
    {
        try
        {
            return assignment.Peers.Count > 1 ? OpenLog(server, assignment.Group) : null;
        }
        catch (InvalidDataException exception)
        {
            report(server.Groups!.DamageIn(assignment.Group, exception.Message));
            return null;
        }
    }

    private T? Replay<T>(RaftLog log, Func<T?> replay, T? otherwise)
    {
        try
        {
            return replay();
        }
        catch (InvalidDataException exception)
        {
            report(log.DamageOf(exception.Message));
            return otherwise;
        }
    }

    /// <summary>The files and the log that one server has of a stream or a consumer.</summary>
    private sealed record Copy<T>(NatsDirectory Server, T Files, DateTimeOffset Created, RaftLog? Log);
}
