using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Accounts;

/// <summary>A tenant: its clients share subjects with each other, but not with clients of other accounts.</summary>
public sealed class Account(string name, SubjectRouter router, TimeProvider? time = null)
{
    private static readonly AccountLimits NoLimits = new();
    private static readonly StorageLimits NoStorageLimits = new();

    private readonly PublishPace _messagePace = new(time ?? TimeProvider.System);
    private readonly PublishPace _bytePace = new(time ?? TimeProvider.System);
    private volatile ServiceImport[] _serviceImports = [];
    private volatile StreamImport[] _streamImports = [];
    private volatile AccountOptions? _options;
    private int _clientCount;
    private long _closedClientCount;

    public string Name { get; } = name;

    /// <summary>Subscriptions in the account.</summary>
    public SubjectRouter Router { get; } = router;

    /// <summary>Answers to requests that come from other accounts.</summary>
    internal ServiceReplies Replies { get; } = new(router, time ?? TimeProvider.System);

    /// <summary>Messages that its clients hear of other accounts.</summary>
    internal StreamImport[] StreamImports => _streamImports;

    /// <summary>Options of the account; null for one of which only other servers know, and for those that are always there.</summary>
    public AccountOptions? Options
    {
        get => _options;
        set => _options = value;
    }

    public AccountLimits Limits => _options?.Limits ?? NoLimits;

    /// <summary>Counts how often its limits have kept its clients from something.</summary>
    public LimitCounts Counts { get; init; } = new();

    /// <summary>Whether its clients have streams: those without an account do.</summary>
    public bool HasJetStream => Name == AccountNames.Global || _options is { Storage.Count: > 0 };

    /// <summary>Limits for a stream with so many replicas; null where the account may have no such stream.</summary>
    public StorageLimits? FindStorage(int replicas) => Name == AccountNames.Global ? NoStorageLimits
        : _options?.Storage?.FirstOrDefault(limits => limits.Replicas == 0 || limits.Replicas == replicas);

    /// <summary>Counts what one of its clients has published, and says how long nothing more is to be read from it.</summary>
    public TimeSpan Pace(long messages, long bytes)
    {
        var limits = Limits;
        var forMessages = Pace(_messagePace, messages, limits.MaxMessagesPerSecond, "max_messages_per_second");
        var forBytes = Pace(_bytePace, bytes, limits.MaxBytesPerSecond, "max_bytes_per_second");
        return forMessages > forBytes ? forMessages : forBytes;
    }

    /// <summary>Clients that are in it.</summary>
    public int ClientCount => Volatile.Read(ref _clientCount);

    /// <summary>Clients that are or were in it.</summary>
    public long TotalClientCount => ClientCount + Interlocked.Read(ref _closedClientCount);

    /// <summary>Traffic of its connections that have ended. Guarded by the lock of <see cref="ConnectionRegistry"/>.</summary>
    internal ConnectionTotals ClosedTotals { get; set; }

    /// <summary>Whether a request that its clients send to a subject is for another account.</summary>
    public bool HasImported(ReadOnlySpan<byte> subject)
    {
        foreach (var import in _serviceImports)
        {
            if (import.Takes(subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether it uses something of one of these accounts.</summary>
    public bool IsConcernedBy(HashSet<string> accounts) =>
        _options is { Imports: { Count: > 0 } imports } && imports.Any(import => accounts.Contains(import.Account));

    /// <summary>Uses what it is to use now of other accounts, and leaves alone what it has used before. One thread at a time.</summary>
    /// <returns>Whether <see cref="StreamImports"/> are others now.</returns>
    public bool TakeImports(AccountTable accounts)
    {
        var wanted = (_options?.Imports ?? []).ToHashSet();
        var services = _serviceImports;
        var kept = services.Where(import => wanted.Contains(import.Options)).ToList();
        var used = kept.Select(static import => import.Options).ToHashSet();
        var added = wanted.Where(options => options.IsService && !used.Contains(options))
            .Select(options => new ServiceImport(accounts, this, accounts.GetOrAdd(options.Account), options)).ToList();

        // Set before the subscriptions change: a publisher that matches a subject after that change must already see the new imports.
        _serviceImports = [.. kept, .. added];
        foreach (var gone in services.Except(kept))
        {
            gone.End();
        }

        added.ForEach(static import => import.Begin());
        foreach (var import in _serviceImports)
        {
            import.Export = (accounts.GetOrAdd(import.Options.Account).Options is { } exporter ? AccountRules.FindExport(exporter, Name, import.Options) : null)
                ?? new ExportOptions();
            if (import.Export.Latency is not null)
            {
                accounts.Latencies.Listen();
            }
        }

        var (before, known) = (_streamImports, _streamImports.ToDictionary(static import => import.Options));
        _streamImports =
        [
            .. wanted.Where(static options => !options.IsService)
                .Select(options => known.GetValueOrDefault(options) ?? new StreamImport(accounts.GetOrAdd(options.Account), options)),
        ];
        return !before.SequenceEqual(_streamImports);
    }

    /// <summary>False if it is full.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _clientCount) <= (Limits.MaxConnections ?? int.MaxValue))
        {
            return true;
        }

        Leave();
        Counts.Count(Name, "max_connections");
        return false;
    }

    /// <summary>A client goes to another account.</summary>
    public void Leave() => Interlocked.Decrement(ref _clientCount);

    /// <summary>A client has ended its connection.</summary>
    public void Close()
    {
        Interlocked.Increment(ref _closedClientCount);
        Leave();
    }

    /// <summary>The largest payload that a client of it may send to a server that takes this much.</summary>
    public int LimitPayload(int serverBytes) => Math.Min(serverBytes, Limits.MaxPayloadBytes ?? int.MaxValue);

    public override string ToString() => Name;

    private TimeSpan Pace(PublishPace pace, long count, long? perSecond, string limit)
    {
        var pause = perSecond is { } rate ? pace.Take(count, rate) : TimeSpan.Zero;
        if (pause > TimeSpan.Zero)
        {
            Counts.Count(Name, limit);
        }

        return pause;
    }
}

/// <summary>
/// Paces what the clients of an account publish to this server, in messages or in bytes. One second's worth may come at once. What is beyond it has been read
/// already, and is paid for with a pause before more is. Any thread.
/// </summary>
internal sealed class PublishPace(TimeProvider time)
{
    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(1);

    /// <summary>Clients must be heard now and then, or they and the server would take each other for dead.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>When all that was read would have come at the right pace.</summary>
    private TimeSpan _due;

    /// <summary>Counts what one client has published, and says how long nothing more is to be read from it.</summary>
    public TimeSpan Take(long count, long perSecond)
    {
        var now = Moment.ReadMonotonic(time);
        lock (_gate)
        {
            var due = (_due > now ? _due : now) + TimeSpan.FromSeconds((double)count / Math.Max(1, perSecond));
            var latest = now + Burst + LongestPause;
            _due = due < latest ? due : latest;
            return _due > now + Burst ? _due - now - Burst : TimeSpan.Zero;
        }
    }
}
