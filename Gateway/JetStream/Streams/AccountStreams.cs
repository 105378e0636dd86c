using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>
/// The streams of one account, under the names that its clients use. The cluster's names have the account in front, and so has every
/// <see cref="StreamSettings.Channel"/>.
/// </summary>
internal sealed class AccountStreams(Account account, StreamCatalog catalog, IGrainFactory grains, TimeProvider time) : ILoadTarget
{
    /// <summary>How long pulls and direct gets go by the last look for a channel's view.</summary>
    private static readonly TimeSpan ViewLife = TimeSpan.FromSeconds(1);

    private readonly string _prefix = ChannelKey.PrefixOf(account.Name);

    /// <summary>For the names of other clusters' streams: whether this cluster has the view of a channel under the same name.</summary>
    private readonly RecentlyUsed<string, (bool Exists, long Asked)> _views = new(time);

    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    public string Name => account.Name;

    /// <inheritdoc cref="StreamCatalog.SuperCluster"/>
    public SuperCluster? SuperCluster => catalog.SuperCluster;

    /// <summary>The account's streams in other clusters.</summary>
    public IEnumerable<DirectoryEntry> Elsewhere => SuperCluster?.Directory.View.FindElsewhere(account.Name) ?? [];

    /// <inheritdoc cref="Account.HasJetStream"/>
    public bool AreAllowed => account.HasJetStream;

    /// <summary>Whether the account is configured without JetStream, and so has no limit that would hold its streams. False for an unknown account.</summary>
    public bool AreWithdrawn => account.Options is { Storage: null };

    private TimeSpan ViewTimeout => CallTimes.Of(time).StepTimeout / 20;

    /// <summary>Whether a request is for this account's streams: the account may use the JetStream of another account or of a leaf instead.</summary>
    public bool TakeRequests(ReadOnlySpan<byte> subject) => !account.HasImported(subject) && !account.UsesJetStreamOfLeaf;

    /// <summary>Whether the account imports services of its own under a prefix.</summary>
    public bool ImportsItselfAs(string prefix) => account.Options?.Imports
        .Any(import => import.IsService && import.Account == account.Name && import.To.StartsWith(prefix + ".", StringComparison.Ordinal)) == true;

    /// <inheritdoc cref="StreamCatalog.ServerCount"/>
    public int ServerCount => catalog.ServerCount;

    /// <inheritdoc cref="StreamCatalog.KnownLevel"/>
    public int KnownLevel => catalog.KnownLevel;

    /// <summary>Limits of the account: one entry for all streams, or one for each number of replicas.</summary>
    public IReadOnlyList<StorageLimits> Limits => account.Options?.Storage ?? [];

    /// <summary>Whether the bytes of some streams of the account are limited.</summary>
    public bool HasByteLimit => Limits is [var only] ? only is not { MaxFileBytes: null, MaxMemoryBytes: null } : Limits.Count > 1;

    /// <inheritdoc cref="Account.FindStorage"/>
    public StorageLimits? FindLimits(int replicas) => account.FindStorage(replicas);

    /// <summary>Limits for the consumers of a stream: those of the server, or those of the account where they are narrower.</summary>
    public JetStreamLimits Narrow(JetStreamLimits limits, int replicas) =>
        FindLimits(replicas)?.MaxAckPending is { } max && (limits.MaxAckPending == 0 || max < limits.MaxAckPending)
            ? limits with { MaxAckPending = max }
            : limits;

    /// <summary>The cluster's name of a stream.</summary>
    public string KeyOf(string name) => _prefix + name;

    /// <summary>Removes the account from a stream's name, as clients see it.</summary>
    public static StreamSettings Shown(StreamSettings stream) =>
        ChannelKey.Parse(stream.Name) is { Account: not ChannelKey.Global } key ? stream with { Name = key.Name } : stream;

    /// <summary>Finds a stream of this cluster, which may be a NATS Streaming channel, by name; null if there is none.</summary>
    public async ValueTask<StreamSettings?> FindAsync(string name) => FindInCatalog(name) switch
    {
        // The restore may have ended at another gateway a moment ago, and its client must not be refused here.
        { Phase: StreamPhase.Restoring } => await AskAsync(name),
        { } known => known,
        _ => FindHome(name) is null ? await AskAsync(name) : null,
    };

    /// <summary>The same, but it also asks for a name that another cluster has.</summary>
    public async ValueTask<StreamSettings?> FindHereAsync(string name) => FindInCatalog(name) ?? await AskAsync(name);

    /// <summary>Checks whether a local NATS Streaming channel has the name of another cluster's stream, which it then hides until the next check.</summary>
    /// <param name="name">The stream's name.</param>
    /// <param name="isExact">False if a recent look will do, or any earlier one while the metadata do not answer.</param>
    public async ValueTask LookForViewAsync(string name, bool isExact)
    {
        if (!ChannelKey.IsName(name) || SuperCluster?.FindHome(KeyOf(name)) is null
            || (_views.TryGetValue(name, out var known) && !isExact && time.GetElapsedTime(known.Asked) < ViewLife))
        {
            return;
        }

        _views.Set(name, (known.Exists, time.GetTimestamp()));
        var look = LookAsync();
        look.Ignore();
        await (isExact ? look.ConfigureAwait(false) : look.WaitAsync(ViewTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing));

        async Task LookAsync() => _views.Set(name, (await AskAsync(name) is { IsCapturing: false }, time.GetTimestamp()));
    }

    /// <summary>The means to read a stream's present mark without allocating.</summary>
    public Func<StreamMark> FollowMark(string name, string site)
    {
        var (key, cluster) = (KeyOf(name), SuperCluster?.Name ?? site);
        return () => StreamMark.Of(cluster, catalog.Find(key));
    }

    /// <summary>The cluster that has a marked stream, which may be this one; null if the stream is gone or out of reach. In a super-cluster only.</summary>
    public string? FindHome(string name, StreamMark mark)
    {
        var (cluster, own) = (SuperCluster!, FindInCatalog(name));

        // After a forced cancel, a higher generation may be that of the other branch, where the same sequence is another message.
        var moved = cluster.Directory.View.FindMoved(KeyOf(name));
        if (moved.FirstOrDefault(entry => mark.IsFrom(entry.Home) && mark.Fits(entry.Created) && entry.Generation == mark.Generation) is { } branch
            && moved.Any(other => other.Fork != branch.Fork))
        {
            return branch.Home;
        }

        if (own is not null && (mark.IsFrom(cluster.Name) ? mark.Fits(own.Created) : mark.HasBecome(own.Created, own.Generation)))
        {
            return cluster.Name;
        }

        // A route changes a moment before the view does. A stream that the catalog lacks may be new, or the view of a channel.
        var listed = moved.Prepend(cluster.Publishes.Find(KeyOf(name)));
        return listed.FirstOrDefault(entry => entry is not null && entry.Home != cluster.Name && mark.HasBecome(entry.Created, entry.Generation))?.Home
            ?? (!mark.IsFrom(cluster.Name) ? cluster.Calls.InReach.FirstOrDefault(mark.IsFrom) : own is null ? cluster.Name : null);
    }

    /// <inheritdoc cref="SuperCluster.FindHome"/>
    public string? FindHome(string name) => FindElsewhere(name)?.Home;

    /// <inheritdoc cref="PublishRoutes.Find"/>
    public DirectoryEntry? FindElsewhere(string name) =>
        SuperCluster is { } cluster && ChannelKey.IsName(name) && cluster.Publishes.Find(KeyOf(name)) is { } entry
        && !(_views.TryGetValue(name, out var view) && view.Exists) ? entry : null;

    /// <summary>Finds a stream without a call; null also for one that is too new for this gateway's catalog.</summary>
    public StreamSettings? FindInCatalog(string name) => ChannelKey.IsName(name) ? ShownIfServed(catalog.Find(KeyOf(name))) : null;

    /// <summary>The subjects of each stream, here or in another cluster, that acknowledges messages on some subject of a pattern. Makes no call.</summary>
    public IEnumerable<IReadOnlyList<string>> FindCapturing(string pattern, string? except) => catalog.All
        .Where(stream => ChannelKey.Parse(stream.Name) is var key && key.Account == Name && key.Name != except
            && SubjectNames.Overlap(stream.Subjects, [pattern]) && !SettingsCodec.ConfigOf(stream).NoAck)
        .Select(static IReadOnlyList<string> (stream) => stream.Subjects)
        .Concat(Elsewhere.Where(entry => entry.Name != except && !entry.NoAck && SubjectNames.Overlap(entry.Subjects, [pattern]))
            .Select(static entry => entry.Subjects));

    /// <summary>Finds a copy that was to move here from a cluster which no longer lists the stream; null for any other.</summary>
    public StreamSettings? FindOrphan(string name) =>
        ChannelKey.IsName(name) && catalog.Find(KeyOf(name)) is { Phase: StreamPhase.Arriving } copy && FindHome(name) is null ? Shown(copy) : null;

    /// <inheritdoc cref="StreamCatalog.FindHeld"/>
    public HandoverQueue? FindHeld(string name) => SuperCluster is not null && ChannelKey.IsName(name) ? catalog.FindHeld(KeyOf(name)) : null;

    /// <summary>Waits for the end of a stream's handover. Returns its move if that takes longer than the limit.</summary>
    public async ValueTask<StreamMove?> WaitForHandoverAsync(string name, TimeSpan limit)
    {
        var begun = time.GetTimestamp();
        for (var changed = catalog.Changed; FindInCatalog(name) is { Phase: StreamPhase.Held } held; changed = catalog.Changed)
        {
            if (limit - time.GetElapsedTime(begun) is not { Ticks: > 0 } rest)
            {
                return held.Move;
            }

            await changed.WaitAsync(rest, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return null;
    }

    /// <inheritdoc cref="IStreamsGrain.CheckAsync"/>
    /// <remarks>Older servers are not asked for a dry run. The channel of an existing stream has its key already.</remarks>
    public async Task<StreamChange> CheckAsync(StreamSettings stream, bool isNew, bool isDryRun)
    {
        stream = isNew ? WithKeys(stream) : stream with { Name = KeyOf(stream.Name) };
        return isDryRun && catalog.KnownLevel < FormatLevels.DryRuns
            ? new StreamChange(StreamOutcome.Done)
            : Shown(await LeaderCalls.RetryAsync(time, () => Streams.CheckAsync(stream, isNew, isDryRun)));
    }

    /// <inheritdoc cref="IStreamsGrain.HasRoomAsync"/>
    /// <remarks>False while there are older servers, which do not tell their room.</remarks>
    public async Task<bool> HasRoomAsync(StreamSettings stream) =>
        catalog.KnownLevel >= FormatLevels.DryRuns && await LeaderCalls.RetryAsync(time, () => Streams.HasRoomAsync(WithKeys(stream)));

    public async Task<IReadOnlyList<StreamSettings>> ListAsync() =>
        [.. (await Streams.ListAsync()).Where(stream => stream.Allows(StreamUse.Find) && ChannelKey.Parse(stream.Name).Account == Name).Select(Shown)];

    /// <summary>The streams of all accounts, under the names that the cluster has for them.</summary>
    public Task<StreamSettings[]> ListAllAsync() => Streams.ListAsync();

    /// <summary>Usage totals of the account, obtained without asking each stream.</summary>
    public async Task<AccountUsage[]> SumAsync(bool withOtherClusters = true) =>
    [
        .. await grains.GetGrain<IMonitoringGrain>(0).GetAccountUsageAsync(account.Name),
        .. withOtherClusters && SuperCluster is { } cluster ? await cluster.Usage.SumAsync(account.Name) : [],
    ];

    /// <summary>Bytes that all accounts with streams store together, without the streams with memory storage.</summary>
    public async Task<long> SumAllAsync() => (await Task.WhenAll(catalog.Accounts.Select(grains.GetGrain<IMonitoringGrain>(0).GetAccountUsageAsync)))
        .SelectMany(static usages => usages).Where(static usage => !usage.IsInMemory).Sum(static usage => usage.Bytes);

    public async Task<StreamChange> CheckNewAsync(StreamSettings stream)
    {
        stream = WithKeys(stream);
        if (SuperCluster is not null && catalog.Find(stream.Name) is null && await IsOneTooManyAsync(stream))
        {
            return new StreamChange(StreamOutcome.TooMany);
        }

        // Older servers have no such call. With them the refusal comes when the stream is created or opened.
        return catalog.KnownLevel < FormatLevels.SuperClusters
            ? new StreamChange(StreamOutcome.Done)
            : Shown(await LeaderCalls.RetryAsync(time, () => Streams.CheckAsync(stream, isNew: true)));
    }

    /// <summary>Creates a stream. If it names a channel for NATS Streaming clients, that channel is in the same account.</summary>
    public async Task<StreamChange> CreateAsync(StreamSettings stream)
    {
        stream = WithKeys(stream);
        var create = () => LeaderCalls.RetryAsync(time, () => Streams.CreateAsync(stream, RequestDeadline.Left));
        return Shown(SuperCluster is not { } cluster || catalog.Find(stream.Name) is not null ? await create()
            : await IsOneTooManyAsync(stream) ? new StreamChange(StreamOutcome.TooMany)
            : await cluster.Names.ChangeAsync(stream, current: null, create));
    }

    public async Task<StreamChange> UpdateAsync(StreamSettings stream, ulong? loader = null)
    {
        stream = stream with { Name = KeyOf(stream.Name) };
        var update = () => Streams.UpdateAsync(stream, loader, RequestDeadline.Left);
        return Shown(await (SuperCluster?.Names.ChangeAsync(stream, catalog.Find(stream.Name), update) ?? update()));
    }

    public async Task<StreamChange> DeleteAsync(string name, ulong group = 0)
    {
        var change = group == 0
            ? await StreamDeletion.DeleteAsync(() => Streams, KeyOf(name), time)
            : await LeaderCalls.RetryAsync(time, () => Streams.DeleteAsync(KeyOf(name), group, RequestDeadline.Left));
        if (SuperCluster is { } cluster && !DirectoryEntry.IsRegional(name))
        {
            await cluster.Directory.AnnounceAsync();
        }

        return change;
    }

    ValueTask<StreamSettings?> ILoadTarget.FindAsync(string name) => new(AskAsync(name));

    Task<StreamChange> ILoadTarget.UpdateAsync(StreamSettings stream, ulong group) => UpdateAsync(stream, group);

    Task<StreamChange> ILoadTarget.DeleteAsync(StreamSettings stream, ulong group) => DeleteAsync(stream.Name, group);

    /// <summary>Makes sure that every server knows the features of current clients; returns the error if one does not.</summary>
    public Task<ApiError?> RequireCurrentLevelAsync() => RequireLevelAsync(FormatLevels.CurrentJetStream);

    /// <summary>Puts a format level into force; returns the error if a server does not know it.</summary>
    public async Task<ApiError?> RequireLevelAsync(int level) => catalog.Level < level
        && await LeaderCalls.RetryAsync(time, () => Streams.RequireLevelAsync(level)) is { } obstacle
        ? ApiErrors.ClusterNotAvail with { Description = obstacle }
        : null;

    /// <inheritdoc cref="IStreamsGrain.StepDownAsync"/>
    public Task<string?> StepDownAsync(string? channel, Placement placement) => LeaderCalls.AtMostOnceAsync(time, () =>
        placement is { Preferred: null, Tags: { } tags } ? Streams.StepDownToAsync(channel, [.. tags]) : Streams.StepDownAsync(channel, placement.Preferred));

    /// <summary>Begins to move the replica that the request's server has of a stream to another server; returns the error if it cannot.</summary>
    public async Task<ApiError?> MoveAsync(string name, PeerRequest request)
    {
        var server = request.FindAmong(await LeaderCalls.RetryAsync(time, () => Streams.ListServersAsync()));
        if (server is null && request.Named is not null)
        {
            return ApiErrors.ClusterPeerNotMember;
        }

        var change = await LeaderCalls.AtMostOnceAsync(time, () => request.Tags is { } tags
            ? Streams.MoveReplicaToAsync(KeyOf(name), server, [.. tags], RequestDeadline.Left)
            : Streams.MoveReplicaAsync(KeyOf(name), server!, RequestDeadline.Left));
        return change switch
        {
            { Outcome: StreamOutcome.Done } => null,
            { Outcome: StreamOutcome.NoServers } => ApiErrors.PeerRemap,
            _ => StreamRequests.ErrorOf(change),
        };
    }

    /// <inheritdoc cref="StreamCatalog.FindMirrors"/>
    public IEnumerable<string> FindMirrors(string name) => catalog.FindMirrors(KeyOf(name));

    /// <inheritdoc cref="StreamCatalog.ReachAsync"/>
    public Task ReachAsync(string name, ulong? version, TimeSpan limit) => catalog.ReachAsync(KeyOf(name), version, limit);

    /// <summary>Counts the streams of all clusters against the account's limit. The metadata count those of this cluster, exactly.</summary>
    private async Task<bool> IsOneTooManyAsync(StreamSettings stream)
    {
        if (!stream.Allows(StreamUse.Find) || FindLimits(stream.Replicas) is not { MaxStreams: { } max, Replicas: var tier } || !Elsewhere.Any())
        {
            return false;
        }

        var others = (await ListAsync()).Select(own => (Key: KeyOf(own.Name), own.Replicas)).Concat(Elsewhere.Select(static one => (one.Key, one.Replicas)));
        var isTooMany = others.Count(other => other.Key != stream.Name && (tier == 0 || other.Replicas == tier)) >= max;
        if (isTooMany)
        {
            account.Counts.Count(account.Name, "max_streams");
        }

        return isTooMany;
    }

    private StreamSettings WithKeys(StreamSettings stream) =>
        stream with { Name = KeyOf(stream.Name), Channel = stream.Channel.Length > 0 ? KeyOf(stream.Channel) : stream.Channel };

    private async Task<StreamSettings?> AskAsync(string name) =>
        ChannelKey.IsName(name) ? ShownIfServed(await LeaderCalls.RetryAsync(time, () => Streams.FindAsync(KeyOf(name)))) : null;

    private static StreamSettings? ShownIfServed(StreamSettings? stream) => stream?.Allows(StreamUse.Find) == true ? Shown(stream) : null;

    private static StreamChange Shown(StreamChange change) => change.Stream is { } stream ? change with { Stream = Shown(stream) } : change;
}
