using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Every account that this server has heard of: its own, and those in which other servers want something. An account that is not configured stays for as
/// long as anything refers to it or to its router, so a configuration that brings it later finds what the others want there.
/// </summary>
public sealed class AccountTable : IStorageQuotas
{
    private static readonly StorageQuota NoQuota = new();
    private static readonly StorageQuota EmptyQuota = new() { MaxBytes = 0 };

    private readonly ConcurrentDictionary<byte[], WeakReference<Account>> _byName = new(Utf8KeyComparer.Instance);
    private readonly ConcurrentDictionary<byte[], WeakReference<Account>>.AlternateLookup<ReadOnlySpan<byte>> _bySpan;
    private readonly HashSet<Account> _configured = [];
    private readonly Lock _adding = new();

    /// <summary>With so many names, those of accounts that are gone are removed.</summary>
    private int _sweepCount = 64;

    /// <param name="global">The subjects of clients that have no account.</param>
    /// <param name="time">Measures how long answers may take.</param>
    /// <param name="counts">Count what limits refuse.</param>
    public AccountTable(SubjectRouter global, TimeProvider? time = null, LimitCounts? counts = null)
    {
        Time = time ?? TimeProvider.System;
        Counts = counts ?? new LimitCounts();
        _bySpan = _byName.GetAlternateLookup<ReadOnlySpan<byte>>();
        Global = new Account(AccountNames.Global, global, Time) { Counts = Counts };
        _byName[global.Account] = new(Global);
        System = GetOrAdd(AccountNames.System);
        Latencies = new RemoteLatencies(this);
    }

    /// <summary>The global account, for clients that are not assigned to another one.</summary>
    public Account Global { get; }

    /// <summary>The account of those who look after the server.</summary>
    public Account System { get; private set; }

    /// <summary>Those that are used.</summary>
    internal AccountArrivals Arrivals { get; } = new();

    /// <summary>Measures how long answers take.</summary>
    public TimeProvider Time { get; }

    /// <summary>Counts of what their limits have refused.</summary>
    public LimitCounts Counts { get; }

    /// <summary>Times of services whose responders are at other servers.</summary>
    internal RemoteLatencies Latencies { get; }

    /// <summary>The name of this server; null if none was set.</summary>
    public string? ServerName { get; init; }

    /// <summary>The name of its cluster, where one is configured.</summary>
    public string? ClusterName { get; private set; }

    /// <summary>
    /// Whether clients of other servers are served here, too. Their accounts are not known in advance, so every configured account counts as used.
    /// </summary>
    public bool HasRemoteClients { get; init; }

    /// <summary>Where to look for accounts that are needed and not known; null for nowhere.</summary>
    internal IAccountSource? Source { get; set; }

    /// <summary>All accounts. The names of those that are gone are removed on the way.</summary>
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

    /// <summary>Those that clients of this server can be in, by name.</summary>
    public IEnumerable<Account> Own => All
        .Where(account => account == Global || account == System || account.Options is not null)
        .OrderBy(static account => account.Name, StringComparer.Ordinal);

    /// <summary>
    /// Has clients served: those without an account from now on, and others from when the first one of their account comes. The system account is for other
    /// things. <paramref name="leave"/> is called when an account was deleted.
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

    StorageQuota IStorageQuotas.Find(string account, int replicas)
    {
        if (Find(account) is not { Options: { } options } known)
        {
            // Where accounts are fetched, this one is known in a moment.
            Source?.TryFetch(account, out _);
            return NoQuota;
        }

        return options.Storage is null ? NoQuota : known.FindStorage(replicas)?.ToQuota() ?? EmptyQuota;
    }

    public Account GetOrAdd(string name) => GetOrAdd(Encoding.UTF8.GetBytes(name));

    /// <summary>Has those be there that are configured now, as they are configured. One thread at a time.</summary>
    /// <returns>Those of which the clients have to look again what they hear of others.</returns>
    public IReadOnlyCollection<Account> Apply(GatewaySettings settings)
    {
        var options = settings.Options;
        ClusterName = options.Cluster?.Name;
        System = GetOrAdd(options.SystemAccount);
        var configured = (settings.Accounts?.Options ?? options.Accounts).ToDictionary(account => GetOrAdd(account.Name));
        var changed = new HashSet<string>(StringComparer.Ordinal);
        foreach (var account in All)
        {
            // There may be thousands, of which one has changed.
            var next = configured.GetValueOrDefault(account);
            if (next != account.Options || account == Global)
            {
                Configure(account, next, account == Global ? options.Mappings : next?.Mappings ?? []);
                changed.Add(account.Name);
            }
        }

        return All.Where(account => (changed.Contains(account.Name) || account.IsConcernedBy(changed)) && account.TakeImports(this)).ToHashSet();
    }

    /// <summary>The same for some of an operator's accounts, from which no others import.</summary>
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

    private void Configure(Account account, AccountOptions? options, IReadOnlyList<MappingOptions> mappings)
    {
        account.Options = options;
        account.Router.Tree.Map(mappings.Count > 0 ? new SubjectMappings(mappings, ClusterName) : null);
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

            var account = new Account(Encoding.UTF8.GetString(name), Global.Router.For(name), Time) { Counts = Counts };
            account.Router.Owner = account;
            _byName[name] = new(account);
            return account;
        }
    }
}

/// <summary>Source from which this server fetches accounts on demand.</summary>
internal interface IAccountSource
{
    /// <summary>Looks for an account. False where that is of no use now, as it was done a moment ago.</summary>
    /// <param name="account">The account.</param>
    /// <param name="search">Completes when it is known, or cannot be found.</param>
    bool TryFetch(string account, out Task search);
}
