using System.Collections.Immutable;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>An immutable snapshot of the accounts that operators have signed, with the options derived from them.</summary>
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
        NextEnd = new[] { before.NextEnd, assembly.NextEnd }.Min();
        Problems = [.. before.Problems.Union(assembly.Problems)];
    }

    /// <summary>URL from which other accounts are fetched over HTTP; null for none.</summary>
    public string? Url => _options.HasResolver ? _options.Url : _operators.AccountServer;

    /// <summary>Whether there may be accounts elsewhere that are not known here.</summary>
    public bool MayGrow => Url is not null || _options.Directory is not null;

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

    /// <summary>
    /// Reads the accounts in the configuration and in its directory. Startup does not wait for their signatures to be verified:
    /// <see cref="HaveValidSignatures"/> checks those of an account before it is used.
    /// </summary>
    /// <param name="options">The operator configuration.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    /// <param name="before">The accounts before a reload, of which the fetched ones are kept; null for none.</param>
    /// <param name="directory">The directory that the options name; null for none.</param>
    /// <exception cref="InvalidDataException">An operator cannot be trusted, or the directory cannot be read; the message is for an operator.</exception>
    public static OperatorAccounts Load(OperatorOptions options, long now, OperatorAccounts? before = null, AccountDirectory? directory = null)
    {
        var operators = new TrustedOperators(options);
        var known = (before?.HasOperatorsOf(options) is true ? before.All : []).ToDictionary(static account => account.Text, StringComparer.Ordinal);
        var accounts = new Dictionary<string, SignedAccount>(StringComparer.Ordinal);
        var problems = new List<string>();
        var files = (directory?.FindAccounts() ?? []).ReadEach(ReadFile);
        var texts = options.Accounts.ReadEach(text => Read(SignedAccount.Preload, text));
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
                accounts[account.Name] = FindNewer(other, account, problems);
            }
        }

        foreach (var fetched in before is { Url: not null } ? before.All : [])
        {
            // The preloaded JWT of an account would undo the revocations that have come since.
            if (!accounts.TryGetValue(fetched.Name, out var preloaded) || (!fetched.IsConfigured && fetched.Jwt.IssuedAt >= preloaded.Jwt.IssuedAt))
            {
                accounts[fetched.Name] = fetched;
            }
        }

        return new OperatorAccounts(options, operators, accounts.ToImmutableDictionary(StringComparer.Ordinal), problems, now);

        (string Source, SignedAccount? Account, string? Problem) ReadFile(string file) =>
            directory!.Read(file, out var text) is { } problem ? (file, null, problem) : Read(file, text);

        // On a reload, signatures are verified at once, because changes take effect immediately for connected clients.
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

    /// <summary>Whether clients may log in to an account: it is pinned, or no accounts are pinned.</summary>
    public bool IsOpen(string name) => _options.PinnedAccounts.Count == 0 || _options.PinnedAccounts.Contains(name);

    /// <summary>Whether clients of an account have the same rights as in the previous snapshot.</summary>
    public bool AreSameFor(string name, OperatorAccounts before) =>
        Find(name) is { } account && account == before.Find(name) && IsOpen(name) == before.IsOpen(name);

    /// <summary>Finds an account and all accounts that it imports from, directly or indirectly.</summary>
    private HashSet<SignedAccount> FindExporters(SignedAccount account)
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

    /// <summary>Whether the JWTs of an account and of its exporters all have valid signatures. If not, this snapshot is out of date.</summary>
    public bool HaveValidSignatures(SignedAccount account) => FindExporters(account).All(static one => one.Signature.IsValid);

    /// <inheritdoc cref="SignedAccount.Read"/>
    public string? Read(string text, out SignedAccount? account) => SignedAccount.Read(text, _operators, out account);

    /// <summary>Whether a key may sign accounts for a trusted operator.</summary>
    public bool Trust(string key) => _operators.Trust(key);

    /// <summary>Options of an account; null where there is none.</summary>
    public AccountOptions? FindOptions(string name) => _derived.GetValueOrDefault(name);

    /// <summary>A copy with these accounts added or replaced, and without JWTs whose signatures have proved invalid.</summary>
    public OperatorAccounts With(IReadOnlyCollection<SignedAccount> added, long now) => Change(
        _accounts.SetItems(added.Select(static account => KeyValuePair.Create(account.Name, account))), [.. added.Select(static account => account.Name)], now);

    /// <summary>A copy without the named accounts.</summary>
    public OperatorAccounts Without(IReadOnlyCollection<string> names, long now) => Change(_accounts.RemoveRange(names), names, now);

    /// <summary>Puts the operators' system account into the server options, unless another one is configured.</summary>
    public GatewayOptions ApplyTo(GatewayOptions options) => options with
    {
        SystemAccount = options.SystemAccount == AccountNames.System && _operators.SystemAccounts.Count == 1
            ? _operators.SystemAccounts.Single()
            : options.SystemAccount,
    };

    private static IEnumerable<string> ExportersOf(IEnumerable<SignedAccount> accounts) =>
        accounts.SelectMany(static account => account.Imports).Select(static import => import.Claims.Account);

    /// <summary>Applies a change, if possible without rebuilding the unaffected accounts: there may be thousands.</summary>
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

    private bool HasActivation(string name) => _imports.GetValueOrDefault(name)?.Exists(static import => import.IsActivated) ?? false;

    private bool HasOperatorsOf(OperatorOptions options) =>
        _options.Operators.SequenceEqual(options.Operators) && _options.TrustedKeys.SequenceEqual(options.TrustedKeys);

    /// <summary>
    /// Chooses between two JWTs for one account: the newer one if its signature is valid, else the older one. Within one second the first counts as newer,
    /// which is a pushed one beside a preloaded one.
    /// </summary>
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
