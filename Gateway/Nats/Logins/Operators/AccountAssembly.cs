using Bayou.Gateway.Accounts;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// Builds the options of accounts from their JWTs. As in nats-server, an import that its exporter does not allow is left out, and the account works without it.
/// </summary>
/// <param name="accounts">All accounts by name.</param>
/// <param name="now">The time in seconds since 1970.</param>
internal sealed class AccountAssembly(IReadOnlyDictionary<string, SignedAccount> accounts, long now)
{
    private readonly Dictionary<string, List<AllowedImport>> _imports = new(StringComparer.Ordinal);
    private readonly ImportGraph _graph = new();

    /// <summary>Keys of the imports added so far, to detect duplicates.</summary>
    private readonly HashSet<(string Importer, (bool, string, string) Import)> _names = [];

    /// <summary>For each export that requires an activation, the importers that have one.</summary>
    private readonly Dictionary<ExportClaims, List<string>> _activated = new(ReferenceEqualityComparer.Instance);

    /// <summary>The allowed imports by account; an account without any has no entry.</summary>
    public IReadOnlyDictionary<string, List<AllowedImport>> Imports => _imports;

    /// <summary>One line for each import that was left out.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>When the first activation, or exporter of a service, expires; null for never.</summary>
    public long? NextEnd { get; private set; }

    /// <summary>Whether any import relies on an activation, which also affects the exporter's options.</summary>
    public bool HasActivations => _activated.Count > 0;

    /// <summary>Builds the options of the given accounts, which may be some or all of them. One with a mistake gets none.</summary>
    public IEnumerable<AccountOptions> Build(IReadOnlyCollection<SignedAccount> some)
    {
        foreach (var account in some)
        {
            if (account.Mistake is { } mistake)
            {
                Problems.Add(LoadedAccounts.Describe(account.Source, account.Name, mistake));
            }

            Problems.AddRange(account.WrongMappings.Select(wrong => $"account {account.Name} does without a mapping: {wrong}"));
            foreach (var import in account.Imports)
            {
                if (Add(account, import) is { } problem)
                {
                    Problems.Add($"account {account.Name} does without its import of \"{import.Claims.Subject}\" from {import.Claims.Account}: {problem}");
                }
            }
        }

        return some.Where(static account => account.Mistake is null)
            .Select(account => account.Describe(ImportsOf(account), export => ImportersOf(export, account.Name)));
    }

    private IReadOnlyList<ImportOptions> ImportsOf(SignedAccount account) =>
        _imports.TryGetValue(account.Name, out var imports) ? [.. imports.Select(static import => import.Options)] : [];

    private string? Add(SignedAccount importer, SignedImport import)
    {
        var options = import.Options;
        if (import.Claims.Type is not (ShareKind.Stream or ShareKind.Service)
            || accounts.GetValueOrDefault(import.Claims.Account) is not { Mistake: null } exporter)
        {
            return "there is no such account";
        }

        if (import.Mistake is { } mistake)
        {
            return mistake;
        }

        // Its clients are closed, but the server would go on answering for it, as from its streams.
        var end = options.IsService && exporter.Jwt.Expires > 0 ? exporter.Jwt.Expires : (long?)null;
        if (end <= now)
        {
            return "that account has expired";
        }

        NextEnd = new[] { NextEnd, end }.Min();
        if (exporter.FindExport(options) is not { } export || !Allows(export, exporter, importer.Name, import, out var isActivated))
        {
            return "import not authorized";
        }

        var name = (importer.Name, options.Key);
        if (_names.Contains(name))
        {
            return "duplicate import";
        }

        if (_graph.IsInCycle(importer.Name, options))
        {
            return "import forms a cycle";
        }

        if (!_imports.TryGetValue(importer.Name, out var known))
        {
            _imports[importer.Name] = known = [];
        }

        known.Add(new AllowedImport(options, isActivated));
        _names.Add(name);
        _graph.Add(importer.Name, options);
        return null;
    }

    /// <param name="export">The export to be imported.</param>
    /// <param name="exporter">The exporting account.</param>
    /// <param name="importer">The name of the importing account.</param>
    /// <param name="import">The requested import.</param>
    /// <param name="isActivated">Whether the import relies on an activation.</param>
    private bool Allows(ExportClaims export, SignedAccount exporter, string importer, SignedImport import, out bool isActivated)
    {
        isActivated = false;
        if (export.AccountTokenPosition > 0)
        {
            return import.Options.Subject.Split('.').ElementAtOrDefault(export.AccountTokenPosition - 1) == importer;
        }

        if (!export.TokenReq)
        {
            return true;
        }

        if (import.Activation is not { } activation || !Allows(activation, exporter, importer, import)
            || activation.CheckTime(now) is not null || export.Revocations.Include(activation.Subject, activation.IssuedAt))
        {
            return false;
        }

        if (activation.Expires > 0)
        {
            NextEnd = Math.Min(NextEnd ?? long.MaxValue, activation.Expires);
        }

        if (!_activated.TryGetValue(export, out var importers))
        {
            _activated[export] = importers = [];
        }

        importers.Add(importer);
        isActivated = true;
        return true;
    }

    private static bool Allows(Jwt<ActivationClaims> activation, SignedAccount exporter, string importer, SignedImport import)
    {
        var claims = activation.Claims;
        var isSigned = (claims.IssuerAccount.Length > 0 ? claims.IssuerAccount : activation.Issuer) == exporter.Name
            && exporter.IsSpokenForBy(activation.Issuer);
        return isSigned && activation.Subject == importer && claims.ImportType == import.Claims.Type
            && Wildcards.Covers(claims.Subject, import.Options.Subject);
    }

    /// <summary>
    /// Accounts that may import an export. An empty list means all accounts, so the list of an export that requires a token always contains the exporter
    /// itself.
    /// </summary>
    private IReadOnlyList<string> ImportersOf(ExportClaims export, string exporter) =>
        export.TokenReq ? [exporter, .. _activated.GetValueOrDefault(export) ?? []] : [];
}

/// <summary>An import that an account may have.</summary>
/// <param name="Options">The import.</param>
/// <param name="IsActivated">Whether the import relies on an activation of the exporter.</param>
internal readonly record struct AllowedImport(ImportOptions Options, bool IsActivated);
