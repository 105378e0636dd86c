using System.Globalization;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Settings;
using Bayou.Grains.Importing;
using Bayou.Grains.Shared.Transforms;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Import;
using Bayou.Import.JetStream;
using Bayou.Import.JetStreamCluster;
using Bayou.Records;

namespace Bayou.Hosting.Takeover;

/// <summary>Makes a store from the files of nats-server, which are only read. The store appears whole or not at all. For one use.</summary>
internal sealed class StoreTakeover(ServerOptions options, TakeoverLog log)
{
    private static readonly TimeSpan ProgressPause = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = TimeProvider.System;
    private readonly HashSet<string> _problems = new(StringComparer.Ordinal);
    private bool _lacksServers;
    private bool _isOfCluster;

    /// <summary>The free bytes on the disks of the servers that join afterwards, by their names.</summary>
    public IReadOnlyDictionary<string, long> LenderRoom { get; init; } = new Dictionary<string, long>(StringComparer.Ordinal);

    /// <summary>The one cluster of a super-cluster whose streams are taken over; null for all.</summary>
    public string? Region { get; init; }

    /// <inheritdoc cref="NatsCluster.OtherRegions"/>
    public IReadOnlyCollection<string> OtherRegions { get; init; } = [];

    /// <summary>Whether the servers that are not read are known to have none of the streams that are taken over.</summary>
    public bool HasAllReplicas { get; init; }

    private long Now => UnixTime.ToNanoseconds(_time.GetUtcNow());

    /// <summary>The keys with which the files may be encrypted.</summary>
    public static string[] SecretsOf(ServerOptions server) =>
        [.. ((string[])[server.Gateway.JetStream.EncryptionKey, server.Gateway.JetStream.PreviousKey]).Where(static key => key.Length > 0)];

    /// <summary>Finds the data of nats-server in a directory, with that of the server's accounts; null if there is none.</summary>
    /// <exception cref="UnauthorizedAccessException">There is a folder that this user cannot read.</exception>
    public static LocalFiles? FindFiles(string directory, ServerOptions server) => LocalFiles.Find(directory, NestedAccountsOf(server));

    /// <summary>Opens the files of a nats-server by a configuration. Its default system account says nothing, since that may be a former one.</summary>
    public static NatsDirectory Open(IStoreFiles files, ServerOptions server, Action<Damage> report, string? id = null) => new(files, SecretsOf(server), report)
    {
        Id = id,
        NestedAccounts = NestedAccountsOf(server),
        SystemAccount = server.Gateway.SystemAccount is not AccountNames.System and var named ? named : null,
    };

    /// <summary>Takes over the files of a server alone into the server's directory.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public async Task RunAtStartAsync(LocalFiles files, CancellationToken cancellation)
    {
        await using var target = new StagedStore(options.Streaming.Directory);
        await RunAsync([files], target, TakeoverOccasion.Start, cancellation);
    }

    /// <summary>Reads the files and fills the target.</summary>
    /// <param name="servers">The files of one server, or of those of a cluster. The first ones are on this machine.</param>
    /// <param name="target">Null to read the files just the same, and write nothing.</param>
    /// <param name="occasion">Decides whether files that are missing of a cluster are refused.</param>
    /// <param name="cancellation">Ends the takeover.</param>
    /// <exception cref="SourceException">The files are refused.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public async Task RunAsync(IReadOnlyList<IStoreFiles> servers, IImportTarget? target, TakeoverOccasion occasion, CancellationToken cancellation)
    {
        if (target is null)
        {
            DryRun(servers, occasion, cancellation);
            return;
        }

        var local = servers.OfType<LocalFiles>().ToList();
        local.ForEach(RunningNatsServer.RequireNone);
        var (begun, before) = (_time.GetTimestamp(), local.ConvertAll(static files => files.Fingerprint(withTimes: true)));
        var plan = MakePlan(servers, occasion, cancellation);
        RequireNoProblems();
        RequireRoom(plan, target);
        IReadOnlyList<StreamTally> tallies = [];
        var excess = await NewStore.FillAsync(target, options, _time, writer =>
        {
            tallies = writer.AddStreams(plan.Streams, Now, Report, Progress(plan.Bytes, target as StagedStore, cancellation));

            // A server that is writing explains what looks like damage, so it is named first.
            if (FindChanged(local, before) is { } files)
            {
                throw new SourceException($"The files in {files.Name} have changed while they were read. nats-server is still running: stop it first.");
            }

            ReportLosses(tallies);
            RequireNoProblems();
            if (target is StagedStore staged && _isOfCluster)
            {
                TakeoverNote.Write(staged.Folder, local[0], awaited: Guid.Empty, local.Skip(1));
            }
            else if (target is StagedStore alone)
            {
                TakeoverNote.WriteAlone(alone.Folder, local[0]);
            }
        });
        Tell(tallies, isDryRun: false);
        excess.ForEach(log.Warn);
        var seconds = _time.GetElapsedTime(begun).TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
        log.Tell($"Took over {plan.Streams.Count} streams into {options.StoreLocation} in {seconds} s. The files of nats-server are unchanged");
    }

    private static string[] NestedAccountsOf(ServerOptions server) =>
        [.. server.Gateway.Accounts.Select(static account => account.Name).Where(static name => name.Contains('/', StringComparison.Ordinal))];

    private static LocalFiles? FindChanged(List<LocalFiles> local, List<string> before) =>
        local.Where((files, place) => files.Fingerprint(withTimes: true) != before[place]).FirstOrDefault();

    private static byte[] Map(string source, string destination, byte[] subject) =>
        SubjectTransform.Parse(source, destination, out var transform) is null && transform!.TryApply(subject, out var mapped) ? mapped.ToArray() : subject;

    /// <summary>Gives the report without writing. nats-server may still be running, so that the report comes before any downtime.</summary>
    private void DryRun(IReadOnlyList<IStoreFiles> servers, TakeoverOccasion occasion, CancellationToken cancellation)
    {
        const string Caution = "The figures are those of a moment, and its writes can look like damage or like a missing file";
        var local = servers.OfType<LocalFiles>().ToList();
        var running = local.Select(RunningNatsServer.Find).OfType<string>().ToList();
        running.ForEach(sight => log.Warn($"{sight}. {Caution}"));
        var watched = running.Count > 0 ? [] : local;
        var before = watched.ConvertAll(static files => files.Fingerprint(withTimes: true));
        using var cipher = options.Streaming.CreateCipher();
        var tallies = MakePlan(servers, occasion, cancellation).Streams.Select(stream => ImportWriter.Rehearse(stream, cipher, Now, Report)).ToList();
        Tell(tallies, isDryRun: true);
        StoreLimits.FindExcess(options.Gateway, tallies.ConvertAll(static tally => tally.Size)).ForEach(log.Warn);
        if (FindChanged(watched, before) is { } changed)
        {
            log.Warn($"The files in {changed.Name} have changed while they were read, so nats-server is still running. {Caution}");
        }

        ReportLosses(tallies);
        RequireNoProblems();
    }

    private void ReportLosses(IReadOnlyList<StreamTally> tallies)
    {
        foreach (var loss in tallies.Select(TakeoverReport.FindLoss).Concat(tallies.Select(TakeoverReport.FindOverflow)).OfType<string>())
        {
            Report(loss);
        }
    }

    private void Tell(IReadOnlyList<StreamTally> tallies, bool isDryRun)
    {
        foreach (var tally in tallies)
        {
            log.Tell(TakeoverReport.Describe(tally, isDryRun));
        }
    }

    /// <summary>Only the servers of a starting cluster know their names. The files of a lender are named after it.</summary>
    private string? IdOf(IStoreFiles files, TakeoverOccasion occasion) =>
        occasion == TakeoverOccasion.StartOfCluster ? ImportedSettings.IdOf(files is LocalFiles ? options.Gateway.ServerName! : files.Name) : null;

    private IEnumerable<NatsStream> Read(List<NatsDirectory> servers, TakeoverOccasion occasion)
    {
        if (Region is not null && servers.Count == 1)
        {
            throw new SourceException("--region needs the directories of all servers of the super-cluster: give a --from for each.");
        }

        if (servers.Find(static server => !server.IsOfCluster) is { } alone)
        {
            return servers.Count > 1
                ? throw new SourceException($"{alone.Name} is of no cluster, so it cannot be taken with others.")
                : alone.ReadStreams().Select(stream => options.Peers is null || !stream.IsReplicated
                    ? stream
                    : throw new SourceException(
                        $"{alone.Name} has a replica of a cluster, {stream}, and lacks that cluster's metadata. It would be served twice. "
                            + "Let the other servers take over without this one, and move this folder out of the way to join them."));
        }

        if (servers is [var only] && options.Peers is null)
        {
            // So does a nats-server without a cluster. The Raft logs may be from long ago, and would call every newer stream deleted.
            _lacksServers = occasion == TakeoverOccasion.Command;
            (_lacksServers ? Report : (Action<string>)log.Warn)(
                $"{only.Name} has been in a cluster, and this server is in none: only the streams in its own folders are read. "
                    + "For those of the whole cluster, give \"bayou import\" a --from for each server");
            return only.ReadStreams();
        }

        _isOfCluster = true;
        var cluster = new NatsCluster(servers, Map, Report, log.Warn)
        {
            Region = Region,
            IsRegionKnown = Region == options.Gateway.SuperCluster.Name,
            OtherRegions = OtherRegions,
        };
        if (servers.Count < cluster.Size && !HasAllReplicas)
        {
            var lack = $"The cluster had {cluster.Size} servers, and {servers.Count} are read. Streams and messages that only the others had will be missing";
            if (occasion == TakeoverOccasion.StartOfCluster)
            {
                log.Warn(lack);
            }
            else
            {
                _lacksServers = true;
                Report($"{lack}: give \"bayou import\" a --from for each server");
            }
        }

        return cluster.ReadStreams();
    }

    private TakeoverPlan MakePlan(IReadOnlyList<IStoreFiles> servers, TakeoverOccasion occasion, CancellationToken cancellation)
    {
        log.Tell($"Reading the streams of nats-server in {string.Join(", ", servers.Select(static files => files.Name))}");
        var directories = servers.Select(files => Open(files, options, Report, IdOf(files, occasion)));
        var streams = Read([.. directories], occasion);
        var lenders = servers.Where(static files => files is not LocalFiles).Select(static files => files.Name).ToList();
        var isEncrypting = options.Streaming.EncryptionKey.Length > 0;
        var plan = new TakeoverPlan(isEncrypting, options.Gateway.JetStream.Domain, lenders, log, Report)
        {
            IsOneRegion = Region is not null || OtherRegions.Count > 0,
        };
        foreach (var stream in streams)
        {
            cancellation.ThrowIfCancellationRequested();
            plan.Add(stream.IsEncrypted && !isEncrypting
                ? throw new SourceException($"Stream {stream} is encrypted, and the new store would not be: set jetstream {{ key }} for it.")
                : stream);
        }

        if (plan.Streams.Any(static stream => stream.Source.IsEncrypted))
        {
            log.Warn("Payloads and headers stay encrypted. Subjects, message ids and settings will be readable on the disk");
        }

        log.Tell($"Found {plan.Streams.Count} streams with {plan.MessageCount} messages and {NewStore.SizeOf(plan.Bytes)}. "
            + $"The new store needs about {NewStore.SizeOf(plan.NeededBytes)}");
        return plan;
    }

    private void RequireRoom(TakeoverPlan plan, IImportTarget target)
    {
        NewStore.RequireRoom(target, options, plan.NeededBytes);
        foreach (var (lender, room) in LenderRoom)
        {
            if (plan.NeededBytesAt(lender) is var needed && room < needed)
            {
                throw new SourceException(
                    $"Server {lender} needs about {NewStore.SizeOf(needed)} for its replicas, and had {NewStore.SizeOf(room)} free when it started. "
                        + "The files of nats-server stay, so make room there, and start it and this server again.");
            }
        }
    }

    private Action<long> Progress(long total, StagedStore? target, CancellationToken cancellation)
    {
        var (done, told) = (0L, _time.GetTimestamp());
        return bytes =>
        {
            cancellation.ThrowIfCancellationRequested();
            target?.NoteWritten(bytes);
            done += bytes;
            if (_time.GetElapsedTime(told) >= ProgressPause)
            {
                told = _time.GetTimestamp();
                log.Tell($"Taking over: {NewStore.SizeOf(done)} of {NewStore.SizeOf(total)}");
            }
        };
    }

    private void Report(Damage damage) => Report($"DAMAGED {damage}");

    private void Report(string problem)
    {
        if (_problems.Add(problem))
        {
            log.Warn(problem);
        }
    }

    private void RequireNoProblems()
    {
        // What else was found may only be a consequence, and to skip it would lose streams that are whole.
        if (_lacksServers && !options.Takeover.SkipsDamaged)
        {
            throw new SourceException(
                "These files are only a part of a cluster, and nothing was written. Bring the directories of all its servers to one machine, and give "
                    + "\"bayou import\" a --from for each. If one no longer exists, see \"If a server is lost\" in the manual's \"Move from nats-server\".");
        }

        if (_problems.Count > 0 && !options.Takeover.SkipsDamaged)
        {
            throw new SourceException(
                $"{_problems.Count} parts of nats-server's store are damaged or cannot be taken over, and nothing was written. To go on without them, run "
                    + "\"bayou import\" with --skip-damaged, or start with bayou { takeover { skip_damaged: true } }.");
        }
    }
}

internal enum TakeoverOccasion
{
    /// <summary><c>bayou import</c>.</summary>
    Command,

    /// <summary>The first start of a server that waits for no other.</summary>
    Start,

    /// <summary>The first start of a cluster, whose operator has named the servers that are left out.</summary>
    StartOfCluster,
}
