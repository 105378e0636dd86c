using System.Text;
using System.Text.Json;
using Bayou.Import.Blocks;
using Bayou.Import.JetStream;
using Bayou.Records;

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
    private static readonly string[] Limits = ["max_msgs", "max_bytes", "max_msgs_per_subject", "max_age"];

    /// <summary>Number of servers that the cluster had.</summary>
    public int Size { get; } = servers.Max(static server => PeersOf(server).Count);

    /// <summary>The one cluster of a super-cluster whose streams are read; null for all.</summary>
    public string? Region { get; init; }

    /// <summary>Whether the <see cref="Region"/> is known to exist, so that it may be without streams.</summary>
    public bool IsRegionKnown { get; init; }

    /// <summary>The clusters whose streams are not read, since their own servers take them over.</summary>
    public IReadOnlyCollection<string> OtherRegions { get; init; } = [];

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
            throw new SourceException(
                $"The list of the cluster's servers in {server.Name} cannot be read: {exception.Message}. "
                    + $"Copy {server.Groups!.Path}/{NatsDirectory.MetaGroup}/peers.idx from another server of the cluster.",
                exception);
        }
    }

    /// <summary>Where the streams are, as far as one server knows; null if its log of the metadata cannot be read whole.</summary>
    public static IReadOnlyList<StreamPlace>? FindPlaces(NatsDirectory server)
    {
        var isDamaged = false;
        try
        {
            var alone = new NatsCluster([server], static (_, _, subject) => subject, _ => isDamaged = true, static _ => { });
            var streams = alone.ReadAssignments().Assignments.Streams;
            return isDamaged ? null : [.. streams.Select(static stream => PlaceOf(stream.Assignment))];
        }
        catch (SourceException)
        {
            // The takeover says so if it needs this log.
            return null;
        }

        static StreamPlace PlaceOf(Assignment one) => new(one.Region, one.Peers, one.Peers.Count > Math.Max(1, one.Description.Config.Number("num_replicas")));
    }

    /// <exception cref="SourceException">The keys do not fit, the log of the metadata cannot be read, or the streams of the region are in doubt.</exception>
    public IEnumerable<NatsStream> ReadStreams()
    {
        var (assignments, current) = ReadAssignments();
        foreach (var server in servers)
        {
            foreach (var (account, name) in server.StreamNames.Where(stream => !assignments.Has(stream.Account, stream.Stream)))
            {
                // A server that lags may have missed a deletion. One that has the whole log would have removed the folder.
                if (current.Contains(server) && !assignments.HasRemoved(account, name) && server.FindFilledFolder(account, name) is { } folder)
                {
                    report(folder.DamageIn(Description.File, $"files of stream {name} are not used, since the cluster's metadata does not name it"));
                }
                else
                {
                    note($"Stream {account} > {name} in {server.Name} is left out: the cluster has deleted it");
                }
            }
        }

        return OfRegion(assignments).Select(Read);
    }

    /// <summary>
    /// The copies that belong to the present stream or consumer: those on the servers of its assignment. Times only choose among several of those, since a
    /// server that was away may still have a deleted one of the same name. They rule out no last copy: a restore or a repeated create makes a folder older
    /// than its assignment.
    /// </summary>
    private static List<Copy<T>> Current<T>(List<Copy<T>> copies, Assignment assignment)
    {
        var candidates = copies.FindAll(copy => copy.MayBeAssigned(assignment));
        var recent = candidates.FindAll(copy => copy.IsRecent(assignment));
        return recent.Count > 0 ? recent : [.. candidates.OrderBy(static copy => copy.Created).TakeLast(1)];
    }

    /// <summary>
    /// An update that the replicas refuse, as for want of room, stays in the log of the metadata. Its limits would drop messages that nats-server has kept.
    /// Null unless all replicas are there, and each has a higher limit than the assignment.
    /// </summary>
    private static Description? FindSettingsInForce(Assignment assignment, List<Copy<StreamFolder>> copies)
    {
        var assigned = assignment.Description;
        return copies.Count >= Math.Max(1, assignment.Peers.Count) && copies.TrueForAll(copy => Array.Exists(Limits, limit => KeepsMore(copy, limit)))
            ? new Description(copies[0].Files.Description.Config, assigned.Created) { CreatedText = assigned.CreatedText }
            : null;

        bool KeepsMore(Copy<StreamFolder> copy, string limit) => assigned.Config.Number(limit) is > 0 and var asked
            && copy.Files.Description.Config is var own && own.Field(limit).ValueKind == JsonValueKind.Number
            && (own.Number(limit) <= 0 || own.Number(limit) > asked);
    }

    /// <summary>
    /// Whether an ack in a consumer's log has removed its message, which a kill may have left in the files. From 2.11 on, the server finds such messages by
    /// the progress of the consumers.
    /// </summary>
    private static bool IsDone(ulong sequence, Description stream, List<NatsConsumer> consumers) => stream.RequiredLevel is null
        && stream.Config.Text("retention") is var retention and ("workqueue" or "interest")
        && consumers.TrueForAll(consumer => consumer.Progress?.Pending.Contains(sequence) != true
            && (retention == "workqueue" || consumer.Progress?.LastSent >= sequence));

    /// <summary>Whether all consumers that want a message have got past it and none waits for its ack, so that acks may have removed it.</summary>
    /// <remarks>A message that no consumer wants stays in a work queue, and is not stored under retention by interest.</remarks>
    private static bool IsConsumed(BlockRecord message, JsonElement stream, List<NatsConsumer> consumers)
    {
        var isWanted = false;
        foreach (var consumer in consumers)
        {
            if (!Wants(consumer.Description.Config, message.Subject))
            {
                continue;
            }

            if (consumer.Progress is not { } progress || progress.LastSent < message.Sequence || progress.Pending.Contains(message.Sequence))
            {
                return false;
            }

            isWanted = true;
        }

        return isWanted || stream.Text("retention") == "interest";
    }

    private static bool Wants(JsonElement consumer, ReadOnlySpan<byte> subject)
    {
        var filters = consumer.Field("filter_subjects").Items().Select(static filter => filter.ToString()).Append(consumer.Text("filter_subject"));
        var hasFilter = false;
        foreach (var filter in filters.Where(static filter => filter.Length > 0))
        {
            if (Wildcards.MatchesStored(Encoding.UTF8.GetBytes(filter), subject))
            {
                return true;
            }

            hasFilter = true;
        }

        return !hasFilter;
    }

    private IEnumerable<AssignedStream> OfRegion(Assignments assignments)
    {
        var regions = assignments.Streams.Select(static stream => stream.Assignment.Region).Distinct(StringComparer.Ordinal).ToList();
        if (Region is not null && !IsRegionKnown && !regions.Contains(Region))
        {
            throw new SourceException($"Cluster {Region} has no streams. Those that have some: {string.Join(", ", regions)}.");
        }

        var byIsLeft = assignments.Streams.ToLookup(
            stream => Region is null ? OtherRegions.Contains(stream.Assignment.Region) : stream.Assignment.Region != Region);
        foreach (var stream in byIsLeft[true])
        {
            var name = $"Stream {stream.Account} > {stream.Name}";
            if (servers.FirstOrDefault(server => server.Id is { } id && stream.Assignment.Peers.Contains(id)) is { } holder)
            {
                throw new SourceException($"{name} is of cluster {stream.Assignment.Region}, and has a replica in {holder.Name}. "
                    + "Bring the directories of all regions to one machine, and run \"bayou import --region\" for each region.");
            }

            note($"{name} is left to cluster {stream.Assignment.Region}");
        }

        return byIsLeft[false];
    }

    /// <summary>Reads the furthest log of the metadata, and finds the servers that have all of it.</summary>
    private (Assignments Assignments, List<NatsDirectory> Current) ReadAssignments()
    {
        var (assignments, furthest) = (new Assignments(), servers[0]);
        try
        {
            var copies = servers.Select(static server => (Server: server, Log: OpenLog(server, NatsDirectory.MetaGroup)!)).ToList();
            (furthest, var log) = copies.MaxBy(static copy => copy.Log.End);
            foreach (var entry in log.Read(report))
            {
                assignments.Apply(entry);
            }

            return (assignments, [.. copies.Where(copy => copy.Log.End == log.End).Select(static copy => copy.Server)]);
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
        var keys = server.KeysOf(group);
        server.RequireKey(server.Groups.Open(group), keys, group);
        return new RaftLog(server.Groups, group, keys);
    }

    private NatsStream Read(AssignedStream stream)
    {
        var (assignment, config) = (stream.Assignment, stream.Assignment.Description.Config);
        List<Copy<StreamFolder>> seen =
        [
            .. from server in config.Text("storage") == "memory" ? [] : servers
               let folder = server.OpenStream(stream.Account, stream.Name)
               where folder is not null
               select new Copy<StreamFolder>(server, folder, folder.Description.Created, OpenLog(server, assignment)),
        ];
        var copies = Current(seen, assignment);
        if (FindSettingsInForce(assignment, copies) is { } inForce)
        {
            note($"Stream {stream.Account} > {stream.Name} keeps the settings of its replicas: none of them has taken the lower limits of its last update");
            (assignment, config) = (assignment with { Description = inForce }, inForce.Config);
            stream = stream with { Assignment = assignment };
        }

        var best = copies.OrderBy(static copy => (copy.Files.Messages.LastSequence, copy.Log?.End ?? default))
            .ThenByDescending(copy => copy.Files.Messages.SeemsDamaged(config)).LastOrDefault();
        ReportDoubts(stream, seen, best);
        var (folders, acknowledged) = (copies.ConvertAll(static copy => (copy.Server, Consumers: copy.Files.Folder.Open("obs"))), new List<ulong>());
        var consumers = stream.Consumers.Select(consumer => Read(stream, consumer.Key, consumer.Value, folders, acknowledged)).ToList();
        if (best is not null)
        {
            (best, var isRemoved) = new ReplicaComparison(map, note).FindFullest(stream, best, copies, message => IsConsumed(message, config, consumers));
            var log = ReplicaComparison.LogFor(best, copies);
            var replay = log is null ? null : new StreamReplay(stream, best.Files.Messages, log, copies.Count >= assignment.Peers.Count, map, report, note);
            var changes = replay is null ? null : Replay(log!, () => replay.Run(message => IsConsumed(message, config, consumers)), otherwise: null);
            changes?.Deleted.AddRange(acknowledged.Where(sequence => sequence <= changes.LastSequence && IsDone(sequence, assignment.Description, consumers)));
            best.Files.Messages.Settle(config, changes, isRemoved);
        }

        return new NatsStream(stream.Account, stream.Name, assignment.Description, best?.Files.Messages, consumers)
        {
            IsEncrypted = copies.Exists(static copy => copy.Files.Description.Key is not null),
            Server = best?.Server.Name ?? "",
            Peers = assignment.Peers,
        };
    }

    /// <summary>Reports files with messages that the stream may lack for want of them, and a choice of files that is a guess.</summary>
    private void ReportDoubts(AssignedStream stream, List<Copy<StreamFolder>> seen, Copy<StreamFolder>? best)
    {
        var (assignment, last) = (stream.Assignment, best?.Files.Messages.LastSequence ?? 0);
        foreach (var copy in seen.Where(copy => copy.Files.Messages.LastSequence > last && (best is null || copy.MayBeAssigned(assignment))))
        {
            var reason = copy.MayBeAssigned(assignment) ? "seem to be of an earlier stream of that name" : "are on a server that is not assigned to it";
            report(copy.Files.Folder.DamageIn(
                Description.File, $"files of stream {stream.Name} with messages up to {copy.Files.Messages.LastSequence} are not used, since they {reason}"));
        }

        if (best is { Server.Id: null } && !best.IsRecent(assignment) && !IsComplete)
        {
            report(best.Files.Folder.DamageIn(
                Description.File, $"these files of stream {stream.Name} are used, but they are older than it, and a missing server may have the right ones"));
        }
    }

    private NatsConsumer Read(
        AssignedStream stream, string name, Assignment assignment, List<(NatsDirectory Server, NatsFolder Consumers)> folders, List<ulong> acknowledged)
    {
        var copies = Current(
            [.. from folder in folders
                let consumer = folder.Server.ReadConsumer(folder.Consumers, stream.Account, stream.Name, name)
                where consumer is not null
                select new Copy<NatsConsumer>(folder.Server, consumer, consumer.Description.Created, OpenLog(folder.Server, assignment))],
            assignment);

        // Replicas that are equally far can differ: a purge makes the leader of 2.9 pass over messages that stay. A loss is worse than a repeat.
        // Without a position the consumer begins where its settings say, which for some is the present end of the stream.
        var start = assignment.Description.Config.Text("deliver_policy") is "new" or "last" or "last_per_subject" ? ulong.MaxValue : 0;
        var best = copies.OrderBy(static copy => (copy.Log?.End ?? default, copy.Files.Progress?.Deliveries ?? 0))
            .ThenByDescending(copy => copy.Files.Progress?.LastSent ?? start)
            .ThenBy(static copy => copy.Files.Progress?.Pending.Count ?? -1).LastOrDefault();
        var progress = best?.Files.Progress;
        return new NatsConsumer(name, assignment.Description, best?.Log is { } log
            ? Replay(log, () => ConsumerReplay.Apply(progress, log.Read(report), assignment.Description, acknowledged), otherwise: progress)
            : progress);
    }

    private RaftLog? OpenLog(NatsDirectory server, Assignment assignment)
    {
        try
        {
            return assignment.HasLog ? OpenLog(server, assignment.Group) : null;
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
}

/// <summary>Where nats-server has put a stream.</summary>
/// <param name="Region">The name of its cluster; empty if the assignment has none.</param>
/// <param name="Peers">The ids of its servers.</param>
/// <param name="IsMoving">Whether it has more servers than replicas, so that some may be of another cluster.</param>
public sealed record StreamPlace(string Region, IReadOnlyList<string> Peers, bool IsMoving);
