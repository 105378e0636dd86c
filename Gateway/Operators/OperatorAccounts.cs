using System.Collections.Immutable;
using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.Operators;

/// <summary>Accounts that operators have signed, as they are at one time, and options made of them. They are replaced as a whole and never changed.</summary>
internal sealed class OperatorAccounts
{
    private readonly OperatorOptions _options;
    private readonly TrustedOperators _operators;
    private readonly ImmutableDictionary<string, SignedAccount> _accounts;
    private readonly ImmutableDictionary<string, AccountOptions> _derived;
    private readonly ImmutableDictionary<string, List<AllowedImport>> _imports;

    /// <summary>Accounts from which others want to import.</summary>
    private readonly ImmutableHashSet<string> _exporters;

    private OperatorAccounts(
        OperatorOptions options, TrustedOperators operators, ImmutableDictionary<string, SignedAccount> accounts, List<string> problems, long now)
    {
        (_options, _operators) = (options, operators);
        var refuted = accounts.Values.Where(static account => account.Signature.IsRefuted).ToList();
        problems.AddRange(refuted.Select(static account => Describe(account.Source, account.Name, JwtSignature.Problem)));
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
        OperatorAccounts before, ImmutableDictionary<string, SignedAccount> accounts, IReadOnlyCollection<string> changes, AccountAssembly assembly,
        IEnumerable<AccountOptions> derived)
    {
        (_options, _operators, _accounts, Changes) = (before._options, before._operators, accounts, changes);
        _derived = before._derived.RemoveRange(changes).AddRange(derived.Select(static account => KeyValuePair.Create(account.Name, account)));
        _imports = before._imports.RemoveRange(changes).AddRange(assembly.Imports);
        _exporters = before._exporters.Union(ExportersOf(changes.Select(accounts.GetValueOrDefault).OfType<SignedAccount>()));
        NextEnd = before.NextEnd;
        Problems = [.. before.Problems.Union(assembly.Problems)];
    }

    /// <summary>Where to fetch other accounts by HTTP; null for nowhere.</summary>
    public string? Url => _options.HasResolver ? _options.Url : _operators.AccountServer;

    /// <summary>Whether there may be accounts elsewhere that are not known here.</summary>
    public bool MayGrow => Url is not null || _options.Directory is not null;

    public int Count => _accounts.Count;

    public IEnumerable<SignedAccount> All => _accounts.Values;

    /// <summary>Options of all accounts.</summary>
    public IEnumerable<AccountOptions> Options => _derived.Values;

    /// <summary>Names of the accounts that are not the same as before; null where any may be others.</summary>
    public IReadOnlyCollection<string>? Changes { get; }

    /// <summary>Accounts and imports that were left out, each with the reason.</summary>
    public IReadOnlyList<string> Problems { get; }

    /// <summary>When something ends that an account imports, in seconds since 1970; null for never. These accounts are out of date then.</summary>
    public long? NextEnd { get; }

    /// <summary>All signatures that they rest on.</summary>
    public IEnumerable<JwtSignature> Signatures => _accounts.Values.Select(static account => account.Signature)
        .Concat(_imports.Values.SelectMany(static imports => imports).Select(static import => import.Activation).OfType<JwtSignature>());

    /// <summary>
    /// Reads the accounts in the configuration and in its directory. Startup does not wait for their signatures to be verified:
    /// <see cref="HaveValidSignatures"/> checks those of an account before it is used.
    /// </summary>
    /// <param name="options">What is configured.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    /// <param name="before">Accounts before a reload, of which those stay that were fetched; null for none.</param>
    /// <exception cref="InvalidDataException">An operator cannot be trusted, or the directory cannot be read; the message is for an operator.</exception>
    public static OperatorAccounts Load(OperatorOptions options, long now, OperatorAccounts? before = null)
    {
        var operators = new TrustedOperators(options);
        var known = (before?.HasOperatorsOf(options) is true ? before.All : []).ToDictionary(static account => account.Text, StringComparer.Ordinal);
        var accounts = new Dictionary<string, SignedAccount>(StringComparer.Ordinal);
        var problems = new List<string>();
        var files = AccountDirectory.Find(options.Directory).AsParallel().AsOrdered().Select(ReadFile);
        var texts = options.Accounts.AsParallel().AsOrdered().Select(text => Read(SignedAccount.Preload, text));
        foreach (var (source, account, problem) in files.Concat(texts))
        {
            if (problem is not null)
            {
                problems.Add(Describe(source, account?.Name, problem));
            }
            else if (!accounts.TryGetValue(account!.Name, out var other) || other.Text == account.Text)
            {
                accounts[account.Name] = account;
            }
            else
            {
                accounts[account.Name] = FindNewer(account, other, problems);
            }
        }

        foreach (var fetched in before is { Url: not null } ? before.All : [])
        {
            accounts.TryAdd(fetched.Name, fetched);
        }

        return new OperatorAccounts(options, operators, accounts.ToImmutableDictionary(StringComparer.Ordinal), problems, now);

        (string Source, SignedAccount? Account, string? Problem) ReadFile(string file) =>
            AccountDirectory.Read(file, out var text) is { } problem ? (file, null, problem) : Read(file, text);

        // Clients are connected when a configuration is read again, and what has changed holds for them at once.
        (string Source, SignedAccount? Account, string? Problem) Read(string source, string text)
        {
            if (known.TryGetValue(text, out var same))
            {
                return (source, same, null);
            }

            var problem = SignedAccount.Decode(text, source, operators, out var account);
            return (source, account, problem ?? (before is null || account!.Signature.IsValid ? null : JwtSignature.Problem));
        }
    }

    public SignedAccount? Find(string name) => _accounts.GetValueOrDefault(name);

    /// <summary>Whether clients may be in it, where not all accounts are for them.</summary>
    public bool IsOpen(string name) => _options.PinnedAccounts.Count == 0 || _options.PinnedAccounts.Contains(name);

    /// <summary>Whether clients in an account have the same rights there as with the accounts before.</summary>
    public bool AreSameFor(string name, OperatorAccounts before) =>
        Find(name) is { } account && account == before.Find(name) && IsOpen(name) == before.IsOpen(name);

    /// <summary>An account and all that it hears of or asks by way of imports.</summary>
    public IReadOnlyCollection<SignedAccount> FindExporters(SignedAccount account)
    {
        if (!_imports.ContainsKey(account.Name))
        {
            return [account];
        }

        var found = new HashSet<SignedAccount> { account };
        var ahead = new Stack<SignedAccount>(found);
        while (ahead.TryPop(out var next))
        {
            foreach (var import in _imports.GetValueOrDefault(next.Name) ?? [])
            {
                if (Find(import.Options.Account) is { } exporter && found.Add(exporter))
                {
                    ahead.Push(exporter);
                }
            }
        }

        return found;
    }

    /// <summary>Whether all that an account rests on is signed: itself, what it imports, and from whom. Where not, these accounts are out of date.</summary>
    public bool HaveValidSignatures(SignedAccount account) => FindExporters(account).All(one =>
        one.Signature.IsValid && (_imports.GetValueOrDefault(one.Name) ?? []).TrueForAll(static import => import.Activation is not { IsValid: false }));

    /// <inheritdoc cref="SignedAccount.Read"/>
    public string? Read(string text, out SignedAccount? account) => SignedAccount.Read(text, _operators, out account);

    /// <summary>Whether an operator has signed that with this key.</summary>
    public bool Trust(string key) => _operators.Trust(key);

    /// <summary>Options of an account; null where there is none.</summary>
    public AccountOptions? FindOptions(string name) => _derived.GetValueOrDefault(name);

    /// <summary>The same accounts with these ones, which are new or take the place of others, and without what has turned out not to be signed.</summary>
    public OperatorAccounts With(IReadOnlyCollection<SignedAccount> added, long now) => Change(
        _accounts.SetItems(added.Select(static account => KeyValuePair.Create(account.Name, account))), [.. added.Select(static account => account.Name)], now);

    /// <summary>The same accounts without these ones.</summary>
    public OperatorAccounts Without(IReadOnlyCollection<string> names, long now) => Change(_accounts.RemoveRange(names), names, now);

    /// <summary>Options of the server, which has the operators' system account.</summary>
    public GatewayOptions ApplyTo(GatewayOptions options) => options with
    {
        SystemAccount = options.SystemAccount == AccountNames.System && _operators.SystemAccounts.Count == 1
            ? _operators.SystemAccounts.Single()
            : options.SystemAccount,
    };

    private static IEnumerable<string> ExportersOf(IEnumerable<SignedAccount> accounts) =>
        accounts.SelectMany(static account => account.Imports).Select(static import => import.Claims.Account);

    /// <summary>Leaves accounts alone that have nothing to do with a change: there may be thousands.</summary>
    private OperatorAccounts Change(ImmutableDictionary<string, SignedAccount> accounts, IReadOnlyCollection<string> names, long now)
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
                return new OperatorAccounts(this, accounts, changes, assembly, derived);
            }
        }

        return new OperatorAccounts(_options, _operators, accounts, problems: [], now);
    }

    private bool HasActivation(string name) => _imports.GetValueOrDefault(name)?.Exists(static import => import.Activation is not null) ?? false;

    private bool HasOperatorsOf(OperatorOptions options) =>
        _options.Operators.SequenceEqual(options.Operators) && _options.TrustedKeys.SequenceEqual(options.TrustedKeys);

    /// <summary>Finds the JWT that holds of two for an account: the newer one, if it is signed.</summary>
    private static SignedAccount FindNewer(SignedAccount account, SignedAccount other, List<string> problems)
    {
        var (newer, older) = account.Jwt.IssuedAt >= other.Jwt.IssuedAt ? (account, other) : (other, account);
        if (newer.Signature.IsValid)
        {
            return newer;
        }

        problems.Add(Describe(newer.Source, newer.Name, JwtSignature.Problem));
        return older;
    }

    private static string Describe(string source, string? account, string problem) =>
        $"{(account is null ? "an account" : "account " + account)} in {source} is left out: {problem}";
}
