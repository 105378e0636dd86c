using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Limits;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Every account that this server has heard of: its own, and those in which other servers have subscriptions. An account that is not configured stays for as
/// long as anything refers to it or to its router, so those subscriptions are still there if a later configuration adds the account.
/// </summary>
public sealed class AccountTable : IStorageQuotas
{
    /// <summary>A route may name thousands of accounts at once, and logins need their turns at the source too.</summary>
    private const int MaxRouteFetches = 8;

    private static readonly StorageQuota NoQuota = new();
    private static readonly StorageQuota EmptyQuota = new() { MaxBytes = 0 };

    private static readonly string[] ApiSubjects = ["$JS.API.INFO", "$JS.API.STREAM.>", "$JS.API.CONSUMER.>"];

    private readonly ConcurrentDictionary<byte[], WeakReference<Account>> _byName = new(Utf8KeyComparer.Instance);
    private readonly ConcurrentDictionary<byte[], WeakReference<Account>>.AlternateLookup<ReadOnlySpan<byte>> _bySpan;
    private readonly HashSet<Account> _configured = [];
    private readonly Lock _adding = new();
    private readonly HashSet<Account> _routeFetches = [];
    private readonly Lock _fetching = new();
    private GatewayOptions _options = new();

    /// <summary>Number of entries at which the names of garbage-collected accounts are removed.</summary>
    private int _sweepCount = 64;

    /// <param name="global">The router of the global account.</param>
    /// <param name="time">The clock for reply timeouts and latencies.</param>
    /// <param name="counts">Counters of what account limits have refused.</param>
    public AccountTable(SubjectRouter global, TimeProvider time, LimitCounts? counts = null)
    {
        Time = time;
        Counts = counts ?? new LimitCounts();
        _bySpan = _byName.GetAlternateLookup<ReadOnlySpan<byte>>();
        Global = new Account(AccountNames.Global, global, Time, ReplyToken) { Counts = Counts };
        _byName[global.Account] = new(Global);
        System = GetOrAdd(AccountNames.System);
        Latencies = new RemoteLatencies(this);
    }

    /// <summary>The global account, for clients that are not assigned to another one.</summary>
    public Account Global { get; }

    /// <summary>The system account, for the server's administrators.</summary>
    public Account System { get; private set; }

    /// <summary>Tracks which accounts are in use.</summary>
    internal AccountArrivals Arrivals { get; } = new();

    /// <summary>The clock for reply timeouts and latencies.</summary>
    public TimeProvider Time { get; }

    /// <summary>Counters of what account limits have refused.</summary>
    public LimitCounts Counts { get; }

    /// <summary>Token of this server in the reply subjects of imported services.</summary>
    internal string ReplyToken { get; } = ServiceReplies.NewServerToken();

    /// <summary>Latency measurements of services whose responders are on other servers.</summary>
    internal RemoteLatencies Latencies { get; }

    /// <summary>The name of this server; null if none was set.</summary>
    public string? ServerName { get; init; }

    /// <summary>The name of this server's cluster, if one is configured.</summary>
    public string? ClusterName { get; private set; }

    /// <summary>
    /// Whether clients of other servers are served here, too. Their accounts are not known in advance, so every configured account counts as used.
    /// </summary>
    public bool HasRemoteClients { get; init; }

    /// <summary>Whether the clients of the servers at the other end of routes are served here, as by a partition or the active server of a group.</summary>
    public bool ServesRoutes { get; init; }

    /// <summary>Source from which unknown accounts are fetched on demand; null for none.</summary>
    internal IAccountSource? Source { get; set; }

    /// <summary>All accounts. Enumerating them also removes the names of garbage-collected accounts.</summary>
    public IEnumerable<Account> All
    {
        get
        {
            foreach (var entry in _byName)
            {
                if (entry.Value.TryGetTarget(out var account))
                {
                    yield return account;
                }
                else
                {
                    _byName.TryRemove(entry);
                }
            }
        }
    }

    /// <summary>The accounts that clients of this server can be in, sorted by name.</summary>
    public IEnumerable<Account> Own => All
        .Where(account => account == Global || account == System || account.Options is not null)
        .OrderBy(static account => account.Name, StringComparer.Ordinal);

    /// <summary>
    /// Calls <c>serve</c> for the global account at once, and for each other account when it comes into use, but not for the system account.
    /// <paramref name="leave"/> is called when an account is deleted.
    /// </summary>
    public void Serve(Action<Account> serve, Action<Account> leave)
    {
        serve(Global);
        Arrivals.Greet(account =>
        {
            if (account == Global || account == System)
            {
                return static () => { };
            }

            serve(account);
            return () => leave(account);
        });
    }

    public Account? Find(ReadOnlySpan<byte> name) => _bySpan.TryGetValue(name, out var entry) && entry.TryGetTarget(out var account) ? account : null;

    public Account? Find(string name) => Find(Encoding.UTF8.GetBytes(name));

    public Account GetOrAdd(ReadOnlySpan<byte> name) => Find(name) ?? Add(name.ToArray());

    /// <summary>
    /// The account in which a route shows interest. If the route's clients are served here, an unknown account is fetched, a few at a time. The source comes
    /// back to the others, by <see cref="IsUsedOverRoutes"/>.
    /// </summary>
    internal Account GetForRoute(ReadOnlySpan<byte> name)
    {
        var account = GetOrAdd(name);
        if (ServesRoutes && account.Options is null && account != Global && Source is not null)
        {
            _ = FetchForRouteAsync(account);
        }

        return account;
    }

    /// <summary>Whether clients of other servers in an account rely on this server.</summary>
    internal bool IsUsedOverRoutes(string name) => ServesRoutes && name != AccountNames.Global && Find(name) is { Router.HasRouteInterest: true };

    StorageQuota IStorageQuotas.Find(string account, int replicas, bool isInMemory)
    {
        if (Find(account) is not { Options: { } options } known)
        {
            // If accounts are fetched on demand, start fetching this one: it will be known in a moment.
            Source?.TryFetch(account, out _);
            return NoQuota;
        }

        return options.Storage is null ? NoQuota : known.FindStorage(replicas)?.ToQuota(isInMemory) ?? EmptyQuota;
    }

    /// <summary>Completes when an account that is fetched on demand is known, or cannot be found.</summary>
    public Task LoadAsync(string name) =>
        name != AccountNames.Global && Find(name)?.Options is null && Source is { } source && source.TryFetch(name, out var search)
            ? search
            : Task.CompletedTask;

    public Account GetOrAdd(string name) => GetOrAdd(Encoding.UTF8.GetBytes(name));

    /// <summary>Brings all accounts in line with the options. One thread at a time.</summary>
    /// <param name="options">The server's options.</param>
    /// <param name="signed">The accounts that an operator has signed, which take the place of the configured ones; null without an operator.</param>
    /// <returns>The accounts whose stream imports have changed, so that their clients must update their subscriptions.</returns>
    public IReadOnlyCollection<Account> Apply(GatewayOptions options, IEnumerable<AccountOptions>? signed = null)
    {
        ClusterName = options.SuperCluster.IsUsed ? options.SuperCluster.Name : options.Cluster?.Name;
        _options = options;
        System = GetOrAdd(options.SystemAccount);
        var configured = (signed ?? options.Accounts).ToDictionary(account => GetOrAdd(account.Name));
        var changed = new HashSet<string>(StringComparer.Ordinal);
        foreach (var account in All)
        {
            // Skip unchanged accounts: there may be thousands, of which only one has changed.
            var next = configured.GetValueOrDefault(account);
            if (next != account.Options || account == Global)
            {
                Configure(account, next, account == Global ? options.Mappings : next?.Mappings ?? []);
                changed.Add(account.Name);
            }
        }

        return All.Where(account => (changed.Contains(account.Name) || account.IsConcernedBy(changed)) && account.TakeImports(this)).ToHashSet();
    }

    /// <summary>
    /// Applies changes to some of an operator's accounts, from which no other account imports. Returns those whose stream imports have changed.
    /// </summary>
    public IReadOnlyCollection<Account> Apply(IEnumerable<string> changes, Func<string, AccountOptions?> findOptions)
    {
        var changed = changes.Select(GetOrAdd).ToList();
        foreach (var account in changed)
        {
            var next = findOptions(account.Name);
            Configure(account, next, next?.Mappings ?? []);
        }

        return changed.Where(account => account.TakeImports(this)).ToHashSet();
    }

    /// <summary>
    /// The imports by which a region without JetStream uses that of nats-servers. They take requests only in the system account, with the sender's account in
    /// a header. Pulls and direct gets stay in their own account.
    /// </summary>
    internal IEnumerable<ImportOptions> ListApiImports(Account account) =>
        _options is { SuperCluster.IsUsed: true, JetStream: { IsEnabled: false, Domain: null } } && account.HasJetStream && account != System
            ? ApiSubjects.Select(subject => new ImportOptions { IsService = true, Account = System.Name, Subject = subject, IsShared = true })
            : [];

    private async Task FetchForRouteAsync(Account account)
    {
        lock (_fetching)
        {
            if (_routeFetches.Count >= MaxRouteFetches || !_routeFetches.Add(account))
            {
                return;
            }
        }

        // The source logs why an account cannot be fetched.
        await LoadAsync(account.Name).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_fetching)
        {
            _routeFetches.Remove(account);
        }
    }

    private void Configure(Account account, AccountOptions? options, IReadOnlyList<MappingOptions> mappings)
    {
        account.Options = options;
        var usesLeaf = _options.DefaultDomains.GetValueOrDefault(account.Name) is "" && !account.HasJetStream;
        if (usesLeaf != account.UsesJetStreamOfLeaf)
        {
            account.UsesJetStreamOfLeaf = usesLeaf;
            account.Router.Tree.ForgetMatches();
        }

        mappings = [.. mappings, .. MapToDomain(account)];
        account.Router.Map(mappings.Count > 0 ? new SubjectMappings(mappings, ClusterName) : null);
        if (options is null)
        {
            if (_configured.Remove(account) && account != Global && account != System)
            {
                Arrivals.Forget(account);
            }

            return;
        }

        _configured.Add(account);
        if (HasRemoteClients)
        {
            Arrivals.Note(account);
        }
    }

    /// <summary>The mappings that send the JetStream requests of an account to its default domain, unless this server answers them.</summary>
    private IEnumerable<MappingOptions> MapToDomain(Account account) =>
        _options.DefaultDomains.GetValueOrDefault(account.Name) is [_, ..] domain && !(_options.JetStream.IsEnabled && account.HasJetStream)
            ? DomainSubjects.Buckets.Select(static bucket => (From: bucket, To: bucket)).Prepend((From: "$JS.API.>", To: ">"))
                .Select(one => new MappingOptions(one.From, [new MappingDestination(DomainSubjects.PrefixOf(domain) + one.To)]))
            : [];

    private Account Add(byte[] name)
    {
        lock (_adding)
        {
            if (Find(name) is { } known)
            {
                return known;
            }

            if (_byName.Count >= _sweepCount)
            {
                _sweepCount = Math.Max(_sweepCount, 2 * All.Count());
            }

            var account = new Account(Encoding.UTF8.GetString(name), Global.Router.For(name), Time, ReplyToken) { Counts = Counts };
            account.Router.Owner = account;
            _byName[name] = new(account);
            return account;
        }
    }
}

/// <summary>Source from which this server fetches accounts on demand.</summary>
internal interface IAccountSource
{
    /// <summary>Starts fetching an account. False if that is pointless now, because it was tried a moment ago.</summary>
    /// <param name="account">The account.</param>
    /// <param name="search">Completes when the account is known, or cannot be found.</param>
    bool TryFetch(string account, out Task search);
}
