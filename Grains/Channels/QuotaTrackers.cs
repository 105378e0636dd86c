using System.Collections.Concurrent;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Limits;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Channels;

/// <summary>
/// Tracks the storage room of each account. While an account with a limit stores messages here, its usage in the cluster is read every second, so it can exceed
/// its limit by one second's worth of messages.
/// </summary>
/// <param name="grains">Looked up with each use, because the grain factory is created after the store.</param>
/// <param name="quotas">Also looked up with each use; null if no service in this process knows the accounts.</param>
/// <param name="counts">Counts refusals.</param>
/// <param name="time">Provides the timer for reading the usage.</param>
/// <param name="logger">Gets a warning when the accounts' usage cannot be read.</param>
internal sealed partial class QuotaTrackers(
    Func<IGrainFactory> grains, Func<IStorageQuotas?> quotas, LimitCounts counts, TimeProvider time, ILogger logger) : IDisposable
{
    private static readonly StorageQuota NoLimits = new();
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(string Account, int Replicas, bool IsInMemory), QuotaTracker> _rooms = new();
    private readonly Lock _gate = new();
    private ITimer? _timer;
    private int _isLooking;
    private bool _isFailing;

    /// <summary>Finds the service that knows the usage in other clusters; null if this process has none.</summary>
    public Func<IRemoteStreams?> Remote { get; init; } = static () => null;

    /// <summary>The account's limits for a channel with this key and this number of replicas, existing or planned.</summary>
    public StorageQuota QuotaOf(string channel, int replicas, bool isInMemory = false) =>
        ChannelKey.Parse(channel).Account is not ChannelKey.Global and var account ? quotas()?.Find(account, replicas, isInMemory) ?? NoLimits : NoLimits;

    /// <summary>The room for a channel; null for one that belongs to no account.</summary>
    public QuotaTracker? Find(string channel, int replicas, bool isInMemory)
    {
        var account = ChannelKey.Parse(channel).Account;
        if (account == ChannelKey.Global)
        {
            return null;
        }

        lock (_gate)
        {
            _timer ??= time.CreateTimer(static rooms => _ = ((QuotaTrackers)rooms!).LookAsync(), this, Interval, Interval);
        }

        return _rooms.GetOrAdd((account, replicas, isInMemory), _ => new QuotaTracker(account, () => QuotaOf(channel, replicas, isInMemory), counts));
    }

    /// <summary>Counts that an account was refused another channel.</summary>
    public void CountRefusedChannel(string channel) => counts.Count(ChannelKey.Parse(channel).Account, "max_streams");

    public void Dispose() => _timer?.Dispose();

    /// <summary>The usage in all clusters. This one is asked last, since what is stored here between its answer and the renewal is not counted.</summary>
    public async Task<AccountUsage[]> SumAsync(string account) =>
    [
        .. Remote() is { } remote ? await remote.SumElsewhereAsync(account) : [],
        .. await grains().GetGrain<IMonitoringGrain>(0).GetAccountUsageAsync(account),
    ];

    private async Task LookAsync()
    {
        if (Interlocked.Exchange(ref _isLooking, 1) != 0)
        {
            return;
        }

        try
        {
            foreach (var account in _rooms.Where(static room => room.Value.TakeUse()).GroupBy(static room => room.Key.Account).ToList())
            {
                var usages = account.Any(static room => room.Value.Quota.MaxBytes is not null) ? await SumAsync(account.Key) : [];
                foreach (var ((_, replicas, _), room) in account)
                {
                    room.Renew(room.Quota.LeftOf(replicas, usages));
                }
            }

            _isFailing = false;
        }
        catch (ObjectDisposedException)
        {
            // The server stops, or its silo is being replaced: the next look asks the new one.
        }
        catch (Exception exception)
        {
            // The trackers keep their last values until the usage can be read again; only the first failure in a row is logged.
            if (!_isFailing)
            {
                LogNotRead(exception);
            }

            _isFailing = true;
        }
        finally
        {
            Volatile.Write(ref _isLooking, 0);
        }
    }

    [LoggerMessage(2219, LogLevel.Warning, "Reading how much the accounts have stored failed, retrying")]
    private partial void LogNotRead(Exception exception);
}

/// <summary>
/// Bytes that an account may still store, as this silo knows it: the rest in the whole cluster a moment ago, less the bytes stored here since. Any thread.
/// </summary>
internal sealed class QuotaTracker(string account, Func<StorageQuota> quota, LimitCounts counts)
{
    private const long Unlimited = long.MaxValue;

    /// <summary>A full account may stay idle for ever. After this many looks without a use, only every tenth reads its usage.</summary>
    private const int EagerLooks = 60;

    private long _left = quota().MaxBytes ?? Unlimited;
    private int _isUsed;

    /// <summary>Bytes that were refused last; 0 once a renewal has left room for them.</summary>
    private long _lacking;
    private long _idleLooks;

    public StorageQuota Quota => quota();

    /// <summary>Takes bytes from the room; false if too few are left.</summary>
    public bool TryTake(long bytes)
    {
        Volatile.Write(ref _isUsed, 1);
        if (Interlocked.Read(ref _left) == Unlimited || Interlocked.Add(ref _left, -bytes) >= 0)
        {
            return true;
        }

        Interlocked.Add(ref _left, bytes);
        Interlocked.Exchange(ref _lacking, bytes);
        counts.Count(account, Quota.IsOfMemory == true ? "max_mem" : "max_file");
        return false;
    }

    /// <summary>Takes bytes that are stored whether or not they are left.</summary>
    public void Take(long bytes)
    {
        if (Interlocked.Read(ref _left) != Unlimited)
        {
            Interlocked.Add(ref _left, -bytes);
        }
    }

    /// <summary>Whether a channel with so many subscriptions, or consumers, may have one more.</summary>
    public bool AllowsConsumer(int count)
    {
        if (Quota.MaxConsumers is not { } max || count < max)
        {
            return true;
        }

        counts.Count(account, "max_consumers");
        return false;
    }

    /// <summary>
    /// Whether the room is to be renewed: after an attempt to store something since the last call, and while it is too small for what it has refused. A purge
    /// or a higher limit would otherwise be noticed only after the next refusal. One caller at a time.
    /// </summary>
    public bool TakeUse()
    {
        _idleLooks = Interlocked.Exchange(ref _isUsed, 0) != 0 ? 0 : _idleLooks + 1;
        return _idleLooks == 0 || (Interlocked.Read(ref _lacking) > 0 && (_idleLooks <= EagerLooks || _idleLooks % 10 == 0));
    }

    /// <summary>Sets the bytes that are left; null for no limit.</summary>
    public void Renew(long? left)
    {
        Interlocked.Exchange(ref _left, left ?? Unlimited);
        if (Interlocked.Read(ref _lacking) is var lacking && lacking <= (left ?? Unlimited))
        {
            Interlocked.CompareExchange(ref _lacking, 0, lacking);
        }
    }
}
