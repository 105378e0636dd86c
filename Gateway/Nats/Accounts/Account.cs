using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Limits;

namespace Bayou.Gateway.Accounts;

/// <summary>A tenant: its clients share subjects with each other, but not with clients of other accounts.</summary>
public sealed class Account(string name, SubjectRouter router, TimeProvider time, string? replyToken = null)
{
    private static readonly AccountLimits NoLimits = new();
    private static readonly StorageLimits NoStorageLimits = new();

    private readonly PublishPace _messagePace = new(time);
    private readonly PublishPace _bytePace = new(time);
    private readonly int _hash = StringComparer.Ordinal.GetHashCode(name);
    private LimitedUsers? _limitedUsers;
    private volatile ServiceImport[] _serviceImports = [];
    private volatile AccountOptions? _options;
    private int _clientCount;
    private int _leafCount;
    private long _closedClientCount;

    public string Name { get; } = name;

    /// <summary>Subscriptions in the account.</summary>
    public SubjectRouter Router { get; } = router;

    /// <summary>Routes replies to requests that came from other accounts.</summary>
    internal ServiceReplies Replies { get; } = new(router, time, replyToken ?? ServiceReplies.NewServerToken());

    /// <summary>Options of the account; null for an account that only other servers know, and for the built-in accounts.</summary>
    public AccountOptions? Options
    {
        get => _options;
        set => _options = value;
    }

    public AccountLimits Limits => _options?.Limits ?? NoLimits;

    /// <summary>Counts how often the account's limits have refused or slowed its clients.</summary>
    public LimitCounts Counts { get; init; } = new();

    /// <summary>The users of the account that have limits of their own.</summary>
    internal LimitedUsers LimitedUsers =>
        LazyInitializer.EnsureInitialized(ref _limitedUsers, () => new(time, limit => Counts.Count(Name, limit)));

    /// <summary>Whether the account may use JetStream. The global account always may.</summary>
    public bool HasJetStream => Name == AccountNames.Global || _options is { Storage.Count: > 0 };

    /// <summary>Whether requests to JetStream are for the other end of a leaf connection, as an empty <c>default_js_domain</c> says.</summary>
    public bool UsesJetStreamOfLeaf { get; internal set; }

    /// <summary>Limits for a stream with this number of replicas; null if the account may have no such stream.</summary>
    public StorageLimits? FindStorage(int replicas) => Name == AccountNames.Global ? NoStorageLimits
        : _options?.Storage?.FirstOrDefault(limits => limits.Replicas == 0 || limits.Replicas == replicas);

    /// <summary>Counts what a client has published, and returns how long to pause reading from that client.</summary>
    public TimeSpan Pace(long messages, long bytes)
    {
        var limits = Limits;
        var forMessages = Pace(_messagePace, messages, limits.MaxMessagesPerSecond, "max_messages_per_second");
        var forBytes = Pace(_bytePace, bytes, limits.MaxBytesPerSecond, "max_bytes_per_second");
        return forMessages > forBytes ? forMessages : forBytes;
    }

    /// <summary>Number of clients that are in the account now.</summary>
    public int ClientCount => Volatile.Read(ref _clientCount);

    /// <summary>Number of leaf connections that are in the account now.</summary>
    public int LeafCount => Volatile.Read(ref _leafCount);

    /// <summary>Number of clients that are in the account now, plus those that have disconnected.</summary>
    public long TotalClientCount => ClientCount + Interlocked.Read(ref _closedClientCount);

    /// <summary>Traffic of the account's closed connections. Guarded by the lock of <c>ConnectionRegistry</c>.</summary>
    internal ConnectionTotals ClosedTotals { get; set; }

    /// <summary>Whether a subject belongs to a service that is imported from another account.</summary>
    /// <param name="subject">The subject.</param>
    /// <param name="isAsWritten">Whether to leave out the long acks that an import of short ones takes too.</param>
    public bool HasImported(ReadOnlySpan<byte> subject, bool isAsWritten = false)
    {
        foreach (var import in _serviceImports)
        {
            if (import.Takes(subject) || (!isAsWritten && import.TakesLongAck(subject)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether an imported service lets this account publish to a subject of another one.</summary>
    internal bool SendsTo(Account exporter, ReadOnlySpan<byte> subject)
    {
        foreach (var import in _serviceImports)
        {
            if (import.LeadsTo(exporter, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether this account imports from any of the given accounts.</summary>
    public bool IsConcernedBy(HashSet<string> accounts) =>
        _options is { Imports: { Count: > 0 } imports } && imports.Any(import => accounts.Contains(import.Account));

    /// <summary>Brings the imports in line with the current options, keeping those that are unchanged. One thread at a time.</summary>
    /// <returns>Whether <see cref="SubjectRouter.StreamImports"/> has changed.</returns>
    public bool TakeImports(AccountTable accounts)
    {
        var wanted = (_options?.Imports ?? []).Concat(accounts.ListApiImports(this)).ToHashSet();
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

        var (before, known) = (Router.StreamImports, Router.StreamImports.ToDictionary(static import => import.Options));
        Router.Import(
        [
            .. wanted.Where(static options => !options.IsService)
                .Select(options => known.GetValueOrDefault(options) ?? new StreamImport(accounts.GetOrAdd(options.Account).Router, options)),
        ]);
        return !before.SequenceEqual(Router.StreamImports);
    }

    /// <summary>Counts a client in; false if the account has reached its connection limit.</summary>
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

    /// <summary>Counts a client out that moves to another account.</summary>
    public void Leave() => Interlocked.Decrement(ref _clientCount);

    /// <summary>Counts a client out whose connection has closed.</summary>
    public void Close()
    {
        Interlocked.Increment(ref _closedClientCount);
        Leave();
    }

    /// <summary>Counts a leaf connection in; false if the account has reached its limit for them.</summary>
    public bool TryEnterLeaf()
    {
        if (Interlocked.Increment(ref _leafCount) <= (Limits.MaxLeaves ?? int.MaxValue))
        {
            return true;
        }

        LeaveLeaf();
        Counts.Count(Name, "max_leafnodes");
        return false;
    }

    public void LeaveLeaf() => Interlocked.Decrement(ref _leafCount);

    /// <summary>The largest payload that a client may send: the lower of the server's and the account's limit.</summary>
    public int LimitPayload(int serverBytes) => Math.Min(serverBytes, Limits.MaxPayloadBytes ?? int.MaxValue);

    public override string ToString() => Name;

    /// <summary>By the name and not by the object, so that tables of accounts have the same order in each run of a simulation.</summary>
    public override int GetHashCode() => _hash;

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
