using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// Orleans' membership protocol on the server's own table: joining, leaving, declaring others dead, gossip, and the periodic reads and writes. Probes are left
/// out, since the server does not let them decide. A server alone has no table.
/// </summary>
internal sealed class SiloMembership(SimulatedSilo silo) : IClusterMembershipService
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    // Orleans' pauses and limits.
    private static readonly TimeSpan ErrorPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConflictPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan GossipLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LeavingLimit = TimeSpan.FromSeconds(5);

    private readonly ClusterMembershipOptions _options = silo.Services.Read<ClusterMembershipOptions>();
    private readonly MembershipView _view = new(silo);
    private readonly List<SiloAddress> _accused = [];
    private IMembershipTable? _table;
    private bool _isEnding;

    public ClusterMembershipSnapshot CurrentSnapshot => _view.Snapshot;

    public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => _view.FollowAsync();

    public SiloStatus Status => _view.Status;

    public IReadOnlyList<SimulatedSilo> Active => _view.Active;

    private DateTime Now => silo.Time.GetUtcNow().UtcDateTime;

    public async Task JoinAsync(CancellationToken cancellation)
    {
        if (silo.Services.Read<DevelopmentClusterMembershipOptions>().PrimarySiloEndpoint is not null)
        {
            _view.Update(MembershipView.ToSnapshot([Describe(SiloStatus.Active)], 1));
            return;
        }

        _table = silo.Services.GetRequiredService<IMembershipTable>();
        await _table.InitializeMembershipTableAsync(tryInitTableVersion: true, cancellation);
        await InsistAsync(EndPredecessorsAsync, cancellation);
        silo.Watch(RepeatAsync(_options.TableRefreshTimeout, ReadAsync));
        await InsistAsync(() => TrySetStatusAsync(SiloStatus.Joining), cancellation);
        while (!await ReachesAllAsync())
        {
            await Task.Delay(_options.ProbeTimeout, silo.Time, cancellation);
            await TryAsync(ReadAsync);
        }

        await InsistAsync(() => TrySetStatusAsync(SiloStatus.Active), cancellation);
        silo.Watch(RepeatAsync(_options.IAmAliveTablePublishTimeout, () => _table.UpdateIAmAliveAsync(Describe(Status), CancellationToken.None)));
    }

    /// <summary>Tells the others of a step of the silo's end, if that can be done soon.</summary>
    public async Task LeaveAsync(SiloStatus status)
    {
        _isEnding = true;
        if (_table is null)
        {
            _view.Update(MembershipView.ToSnapshot([Describe(status)], (int)status));
        }
        else if (Status is not (SiloStatus.Created or SiloStatus.Dead))
        {
            using var limit = new CancellationTokenSource(LeavingLimit, silo.Time);
            await InsistAsync(() => TrySetStatusAsync(status), limit.Token).WaitAsync(limit.Token).ConfigureAwait(Quietly);
        }
    }

    public async ValueTask Refresh(MembershipVersion minimumVersion = default, CancellationToken cancellationToken = default)
    {
        if (_table is not null)
        {
            await ReadAsync().WaitAsync(cancellationToken);
        }
    }

    /// <summary>Only queues the request, as Orleans does.</summary>
    public Task<bool> TryKill(SiloAddress siloAddress)
    {
        if (_table is not null && !_accused.Contains(siloAddress))
        {
            _accused.Add(siloAddress);
            if (_accused.Count == 1)
            {
                silo.Post(() => silo.Watch(KillAccusedAsync()));
            }
        }

        return Task.FromResult(true);
    }

    private MembershipEntry Describe(SiloStatus status) => new()
    {
        SiloAddress = silo.Address,
        SiloName = silo.Details.Name,
        HostName = silo.Details.DnsHostName,
        RoleName = "bayou",
        ProxyPort = silo.Details.GatewayAddress.Endpoint.Port,
        Status = status,
        SuspectTimes = [],
        StartTime = Now,
        IAmAliveTime = Now,
    };

    private async Task<MembershipTableData> ReadAsync()
    {
        var table = await _table!.ReadAllAsync(CancellationToken.None);
        Learn(MembershipView.ToSnapshot(table.Members.Select(static row => row.Item1), table.Version.Version));
        return table;
    }

    private void Learn(ClusterMembershipSnapshot snapshot)
    {
        _view.Update(snapshot);
        if (Status == SiloStatus.Dead)
        {
            Die("I should be Dead according to the membership table.");
        }
    }

    private void Die(string reason)
    {
        if (!_isEnding)
        {
            _isEnding = true;
            silo.World.Loop.Trace.Write(silo.Process.Name, $"silo ends: {reason}");
            silo.Services.GetRequiredService<IFatalErrorHandler>().OnFatalException(this, reason, exception: null);
        }
    }

    /// <summary>At one address only the silo with the latest start may live.</summary>
    private async Task<bool> EndPredecessorsAsync()
    {
        await ReadAsync();
        foreach (var (address, member) in CurrentSnapshot.Members)
        {
            if (member.Status != SiloStatus.Dead && address.IsSuccessorOf(silo.Address))
            {
                Die("Detected newer version of myself.");
            }
            else if (member.Status != SiloStatus.Dead && address.IsPredecessorOf(silo.Address))
            {
                await TryDeclareDeadAsync(address);
            }
        }

        return true;
    }

    private async Task<bool> TrySetStatusAsync(SiloStatus status)
    {
        var table = await ReadAsync();
        if (Status == SiloStatus.Dead || (_isEnding && status is SiloStatus.Joining or SiloStatus.Active))
        {
            return true;
        }

        var row = table.TryGet(silo.Address);
        if (row is null && _view.Find(static status => status != SiloStatus.Dead) is [var other, ..])
        {
            silo.Directory = other.Directory;
        }

        var entry = row?.Item1 ?? Describe(status);
        entry.IAmAliveTime = Now;
        return await TryWriteAsync(table, entry, row?.Item2, status);
    }

    private async Task TryDeclareDeadAsync(SiloAddress address)
    {
        var table = await ReadAsync();
        if (!_isEnding && table.TryGet(address) is { Item1.Status: not SiloStatus.Dead } row)
        {
            row.Item1.AddSuspector(silo.Address, Now);
            await TryWriteAsync(table, row.Item1, row.Item2, SiloStatus.Dead);
        }
    }

    private async Task<bool> TryWriteAsync(MembershipTableData table, MembershipEntry entry, string? etag, SiloStatus status)
    {
        entry.Status = status;
        var version = table.Version.Next();
        if (!await (etag is null ? _table!.InsertRowAsync(entry, version, default) : _table!.UpdateRowAsync(entry, etag, version, default)))
        {
            return false;
        }

        var snapshot = MembershipView.ToSnapshot(table.Members.Select(static row => row.Item1).Append(entry), version.Version);
        Learn(snapshot);
        var gossip = AskAllAsync(_view.Find(static status => status != SiloStatus.Dead), "Gossip", other => other.Membership.Learn(snapshot), GossipLimit);
        if (entry.SiloAddress.Equals(silo.Address))
        {
            await gossip;
        }

        return true;
    }

    /// <summary>A silo joins only once every active one answers it.</summary>
    private Task<bool> ReachesAllAsync() => AskAllAsync(Active, "Ping", static _ => { }, _options.ProbeTimeout);

    private async Task<bool> AskAllAsync(IEnumerable<SimulatedSilo> silos, string name, Action<SimulatedSilo> question, TimeSpan limit)
    {
        Task asking = Task.WhenAll(silos.Where(other => other != silo).Select(other => silo.AskAsync(other, name, () =>
        {
            question(other);
            return true;
        })));
        asking.Ignore();
        await asking.WaitAsync(limit, silo.Time).ConfigureAwait(Quietly);
        return asking.IsCompletedSuccessfully;
    }

    private async Task KillAccusedAsync()
    {
        while (_accused is [var next, ..])
        {
            await InsistAsync(
                async () =>
                {
                    // Only a failure is repeated here. After a conflict the server asks again.
                    await TryDeclareDeadAsync(next);
                    return true;
                },
                silo.Closing);
            _accused.RemoveAt(0);
        }
    }

    private async Task RepeatAsync(TimeSpan period, Func<Task> work)
    {
        var failures = 0;
        for (var pause = period * silo.World.Random.NextDouble(); ; pause = failures == 0 ? period : DrawPause(ConflictPause, failures - 1))
        {
            await Task.Delay(pause, silo.Time, silo.Closing);
            failures = _isEnding || await TryAsync(work) ? 0 : failures + 1;
        }
    }

    private async Task InsistAsync(Func<Task<bool>> attempt, CancellationToken cancellation)
    {
        for (var failures = 0; ; failures++)
        {
            var isDone = false;
            var isAnswered = await TryAsync(async () => isDone = await attempt());
            if (isDone)
            {
                return;
            }

            await Task.Delay(DrawPause(isAnswered ? ConflictPause : ErrorPause, failures), silo.Time, cancellation);
        }
    }

    /// <summary>Orleans' backoff: the longest pause doubles with each failure, up to about a minute.</summary>
    private TimeSpan DrawPause(TimeSpan least, int failures) =>
        least + (TimeSpan.FromSeconds(Math.Min(2 << Math.Min(failures, 5), 60)) * silo.World.Random.NextDouble());

    private async Task<bool> TryAsync(Func<Task> work)
    {
        try
        {
            await work();
            return true;
        }
        catch (Exception exception)
        {
            silo.Logger.LogDebug(exception, "The membership table has failed");
            return false;
        }
    }
}
