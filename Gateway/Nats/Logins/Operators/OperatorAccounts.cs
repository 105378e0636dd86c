using System.Collections.Immutable;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>An immutable snapshot of the accounts that operators have signed, with the options derived from them.</summary>
internal sealed class OperatorAccounts
{
    private readonly Basis _basis;
    private readonly ImmutableDictionary<string, SignedAccount> _accounts;
    private readonly ImmutableDictionary<string, AccountOptions> _derived;
    private readonly ImmutableDictionary<string, List<AllowedImport>> _imports;

    /// <summary>Accounts from which others want to import.</summary>
    private readonly ImmutableHashSet<string> _exporters;

    private OperatorAccounts(Basis basis, ImmutableDictionary<string, SignedAccount> accounts, List<string> problems, long now)
    {
        _basis = basis;
        var refuted = accounts.Values.Where(static account => account.Signature.IsRefuted).ToList();
        problems.AddRange(refuted.Select(static account => LoadedAccounts.Describe(account.Source, account.Name, JwtSignature.Problem)));
        _accounts = accounts.RemoveRange(refuted.Select(static account => account.Name));

        var assembly = new AccountAssembly(_accounts, now);
        _derived = assembly.Build([.. _accounts.Values]).ToImmutableDictionary(static account => account.Name, StringComparer.Ordinal);
        _imports = assembly.Imports.ToImmutableDictionary(StringComparer.Ordinal);
        _exporters = ExportersOf(_accounts.Values).ToImmutableHashSet(StringComparer.Ordinal);
        NextEnd = assembly.NextEnd;
        Problems = [.. problems, .. assembly.Problems];
    }

    /// <summary>Copies the previous accounts and applies changes that affect no other account.</summary>
    private OperatorAccounts(
        OperatorAccounts before, Basis basis, ImmutableDictionary<string, SignedAccount> accounts, IReadOnlyCollection<string> changes,
        AccountAssembly assembly, IEnumerable<AccountOptions> derived)
    {
        (_basis, _accounts, Changes) = (basis, accounts, changes);
        _derived = before._derived.RemoveRange(changes).AddRange(derived.Select(static account => KeyValuePair.Create(account.Name, account)));
        _imports = before._imports.RemoveRange(changes).AddRange(assembly.Imports);
        _exporters = before._exporters.Union(ExportersOf(changes.Select(accounts.GetValueOrDefault).OfType<SignedAccount>()));
        NextEnd = new[] { before.NextEnd, assembly.NextEnd }.Min();
        Problems = [.. before.Problems.Union(assembly.Problems)];
    }

    /// <summary>The configuration from which the accounts were loaded.</summary>
    public OperatorOptions Settings => _basis.Options;

    /// <summary>URL from which other accounts are fetched over HTTP; null for none.</summary>
    public string? Url => Settings.HasResolver ? Settings.Url : _basis.Operators.AccountServer;

    /// <summary>Whether there may be accounts elsewhere that are not known here.</summary>
    public bool MayGrow => Url is not null || Settings.Directory is not null;

    public int Count => _accounts.Count;

    public IEnumerable<SignedAccount> All => _accounts.Values;

    /// <summary>Options of all accounts.</summary>
    public IEnumerable<AccountOptions> Options => _derived.Values;

    /// <summary>Names of the accounts that changed since the previous snapshot; null if any account may have changed.</summary>
    public IReadOnlyCollection<string>? Changes { get; }

    /// <summary>Accounts and imports that were left out, each with the reason.</summary>
    public IReadOnlyList<string> Problems { get; }

    /// <summary>When the first import expires, in seconds since 1970; null for never. This snapshot is out of date from then on.</summary>
    public long? NextEnd { get; }

    /// <summary>The signatures of all account JWTs.</summary>
    public IEnumerable<JwtSignature> Signatures => _accounts.Values.Select(static account => account.Signature);

    /// <summary>The preloaded JWTs that hold, and that the directory lacked when it was read.</summary>
    public IEnumerable<SignedAccount> Unstored => _basis.Unstored.Where(account => Find(account.Name) == account);

    /// <summary>
    /// Reads the accounts in the configuration and in its directory. Startup does not wait for their signatures to be verified:
    /// <see cref="HaveValidSignatures"/> checks those of an account before it is used.
    /// </summary>
    /// <param name="options">The operator configuration.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    /// <param name="before">The accounts before a reload, of which the pushed and fetched ones are kept; null for none.</param>
    /// <param name="directory">The directory that the options name; null for none.</param>
    /// <exception cref="InvalidDataException">An operator cannot be trusted, or the directory cannot be read; the message is for an operator.</exception>
    public static OperatorAccounts Load(OperatorOptions options, long now, OperatorAccounts? before = null, AccountDirectory? directory = null)
    {
        var operators = new TrustedOperators(options);
        var loaded = new LoadedAccounts(options, operators, directory, before);
        var basis = new Basis(options, operators, loaded.Preloaded, loaded.Unstored, loaded.Deletions);
        return new OperatorAccounts(basis, loaded.Accounts.ToImmutableDictionary(StringComparer.Ordinal), loaded.Problems, now);
    }

    /// <summary>The JWT that holds for an account, which may have a <see cref="SignedAccount.Mistake"/>; null for none.</summary>
    public SignedAccount? Find(string name) => _accounts.GetValueOrDefault(name);

    /// <summary>The deletion by which an account is gone; null for none.</summary>
    public AccountDeletion? FindDeletion(string name) => Find(name) is null ? _basis.Deletions.GetValueOrDefault(name) : null;

    /// <summary>Whether a deletion is later than the last one of any of its accounts.</summary>
    public bool IsNews(AccountDeletion deletion) => deletion.FindNews(_basis.Deletions).Length > 0;

    /// <summary>Whether the configuration has a JWT of an account, whether that one holds or not.</summary>
    public bool IsPreloaded(string name) => _basis.Preloaded.Contains(name);

    /// <summary>Why a JWT does not take the place of what is known about its account, by the <see cref="ClaimOrder"/>; null if it does.</summary>
    public string? Refuse(SignedAccount offered, bool winsTie) =>
        ClaimOrder.Refuse(offered, Find(offered.Name), _basis.Deletions.GetValueOrDefault(offered.Name), winsTie);

    /// <summary>Whether clients may log in to an account: it is pinned, or no accounts are pinned.</summary>
    public bool IsOpen(string name) => Settings.PinnedAccounts.Count == 0 || Settings.PinnedAccounts.Contains(name);

    /// <summary>Whether clients of an account have the same rights as in the previous snapshot.</summary>
    public bool AreSameFor(string name, OperatorAccounts before) =>
        Find(name) is { } account && account == before.Find(name) && IsOpen(name) == before.IsOpen(name);

    /// <summary>Adds the accounts that these want to import from, directly or not. One that refuses an import now may allow it with its next push.</summary>
    public HashSet<SignedAccount> WithExporters(IEnumerable<SignedAccount> importers)
    {
        var found = importers.ToHashSet();
        var ahead = new Stack<SignedAccount>(found);
        while (ahead.TryPop(out var next))
        {
            foreach (var import in next.Imports)
            {
                if (Find(import.Claims.Account) is { } exporter && found.Add(exporter))
                {
                    ahead.Push(exporter);
                }
            }
        }

        return found;
    }

    /// <summary>Whether the JWTs of an account and of its exporters all have valid signatures. If not, this snapshot is out of date.</summary>
    public bool HaveValidSignatures(SignedAccount account) => WithExporters([account]).All(static one => one.Signature.IsValid);

    /// <inheritdoc cref="SignedAccount.Read"/>
    public string? Read(string text, out SignedAccount? account) => SignedAccount.Read(text, _basis.Operators, out account);

    /// <inheritdoc cref="TrustedOperators.Trust(string, long)"/>
    public bool Trust(string key, long now) => _basis.Operators.Trust(key, now);

    /// <summary>Options of an account; null where there is none.</summary>
    public AccountOptions? FindOptions(string name) => _derived.GetValueOrDefault(name);

    /// <summary>A copy with these accounts added or replaced, and without JWTs whose signatures have proved invalid.</summary>
    public OperatorAccounts With(IReadOnlyCollection<SignedAccount> added, long now) => Change(
        _basis,
        _accounts.SetItems(added.Select(static account => KeyValuePair.Create(account.Name, account))),
        [.. added.Select(static account => account.Name)],
        now);

    /// <summary>A copy without the named accounts, and with a deletion that keeps their JWTs out from now on, if one is given.</summary>
    public OperatorAccounts Without(IReadOnlyCollection<string> names, long now, AccountDeletion? deletion = null) => Change(
        _basis with { Deletions = _basis.Deletions.SetItems(deletion?.FindNews(_basis.Deletions) ?? []) }, _accounts.RemoveRange(names), names, now);

    public bool HasOperatorsOf(OperatorOptions options) =>
        Settings.Operators.SequenceEqual(options.Operators) && Settings.TrustedKeys.SequenceEqual(options.TrustedKeys);

    /// <summary>Puts the operators' system account into the server options, unless another one is configured.</summary>
    public GatewayOptions ApplyTo(GatewayOptions options) => options with
    {
        SystemAccount = options.SystemAccount == AccountNames.System && _basis.Operators.SystemAccounts.Count == 1
            ? _basis.Operators.SystemAccounts.Single()
            : options.SystemAccount,
    };

    private static IEnumerable<string> ExportersOf(IEnumerable<SignedAccount> accounts) =>
        accounts.SelectMany(static account => account.Imports).Select(static import => import.Claims.Account);

    /// <summary>Applies a change, if possible without rebuilding the unaffected accounts: there may be thousands.</summary>
    private OperatorAccounts Change(Basis basis, ImmutableDictionary<string, SignedAccount> accounts, IReadOnlyCollection<string> names, long now)
    {
        string[] changes = [.. names.Distinct()];
        SignedAccount[] changed = [.. changes.Select(accounts.GetValueOrDefault).OfType<SignedAccount>()];
        if (changes.Length > 0 && !changes.Any(name => _exporters.Contains(name) || HasActivation(name))
            && !ExportersOf(changed).Any(changes.Contains))
        {
            var assembly = new AccountAssembly(accounts, now);
            var derived = assembly.Build(changed);
            if (!assembly.HasActivations)
            {
                return new OperatorAccounts(this, basis, accounts, changes, assembly, derived);
            }
        }

        return new OperatorAccounts(basis, accounts, problems: [], now);
    }

    private bool HasActivation(string name) => _imports.GetValueOrDefault(name)?.Exists(static import => import.IsActivated) ?? false;

    /// <summary>All that a snapshot has beside its accounts, and that nothing is derived from.</summary>
    private sealed record Basis(
        OperatorOptions Options, TrustedOperators Operators, HashSet<string> Preloaded, List<SignedAccount> Unstored,
        ImmutableDictionary<string, AccountDeletion> Deletions);
}
