using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Records;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>An account as an operator has signed it.</summary>
internal sealed class SignedAccount
{
    /// <summary>Source of the accounts that are configured.</summary>
    public const string Preload = "resolver_preload";

    /// <summary>Keys that may sign the account's users, each with its rights template; null if the user's own rights apply.</summary>
    private readonly Dictionary<string, RightsClaims?> _signers = new(StringComparer.Ordinal);

    private AccountOptions? _options;

    private SignedAccount(string text, string source, Jwt<AccountClaims> jwt, bool needsSigningKeys)
    {
        (Text, Source, Jwt) = (text, source, jwt);
        Signature = new JwtSignature(text, jwt.Issuer, AccountClaims.Issuer);
        Imports = [.. jwt.Claims.Imports.Select(static import => new SignedImport(import))];
        foreach (var key in jwt.Claims.SigningKeys)
        {
            _signers[key.Key] = key.Template;
        }

        if (!needsSigningKeys)
        {
            _signers[jwt.Subject] = null;
        }
    }

    /// <summary>The JWT as it was given.</summary>
    public string Text { get; }

    /// <summary>Where the JWT came from, a file or the configuration; empty if it was received at run time.</summary>
    public string Source { get; }

    public bool IsConfigured => Source == Preload;

    /// <summary>Whether the resolver has answered about the account since this JWT was read.</summary>
    public bool IsConfirmed { get; set; }

    public Jwt<AccountClaims> Jwt { get; }

    public JwtSignature Signature { get; }

    /// <summary>The account's public key.</summary>
    public string Name => Jwt.Subject;

    public AccountClaims Claims => Jwt.Claims;

    /// <summary>The imports that the account's JWT asks for.</summary>
    public IReadOnlyList<SignedImport> Imports { get; }

    /// <summary>Hash of <see cref="Text"/>, by which servers compare their accounts.</summary>
    public byte[] Hash => field ??= SHA256.HashData(Encoding.UTF8.GetBytes(Text));

    /// <summary>Reads an account JWT, and verifies that one of these operators has signed it.</summary>
    /// <returns>The error; null on success.</returns>
    public static string? Read(string text, TrustedOperators operators, out SignedAccount? account)
    {
        var problem = Decode(text, source: "", operators, out account) ?? (account!.Signature.IsValid ? null : JwtSignature.Problem);
        account = problem is null ? account : null;
        return problem;
    }

    /// <summary>
    /// Reads an account JWT without verifying <see cref="Signature"/>. As in nats-server, any mistake in the claims rejects the whole account.
    /// </summary>
    public static string? Decode(string text, string source, TrustedOperators operators, out SignedAccount? account)
    {
        account = null;
        if (JwtReader.Decode<AccountClaims>(text, out var jwt) is { } problem)
        {
            return problem;
        }

        if (UserKey.TryParse(jwt!.Subject, PrefixByte.Account) is null)
        {
            return "its subject is no account public key";
        }

        if (!operators.Trust(jwt.Issuer))
        {
            return "not signed by trusted operator";
        }

        var mistake = Check(jwt.Claims);
        account = mistake is null ? new SignedAccount(text, source, jwt, operators.WantSigningKeys(jwt.Issuer)) : null;
        return mistake;
    }

    /// <summary>Whether a key may sign users of this account. Also returns the key's rights template, if it has one.</summary>
    public bool TryFindSigner(string key, out RightsClaims? rights) => _signers.TryGetValue(key, out rights);

    /// <summary>Finds the export for an import: the one with exactly that subject, or else one whose pattern covers it.</summary>
    public ExportClaims? FindExport(ImportOptions import)
    {
        var kind = import.IsService ? ShareKind.Service : ShareKind.Stream;
        var exports = Claims.Exports.Where(export => export.Type == kind);
        return exports.FirstOrDefault(export => export.Subject == import.Subject)
            ?? exports.FirstOrDefault(export => Wildcards.Covers(export.Subject, import.Subject));
    }

    /// <summary>The account's options. The same object is returned while they are unchanged, so that callers need not compare their contents.</summary>
    /// <param name="imports">The account's allowed imports.</param>
    /// <param name="importersOf">Returns the accounts that may use an export; an empty list means all.</param>
    public AccountOptions Describe(IReadOnlyList<ImportOptions> imports, Func<ExportClaims, IReadOnlyList<string>> importersOf)
    {
        if (_options is null || !_options.Imports.SequenceEqual(imports)
            || _options.Exports.Zip(Claims.Exports).Any(pair => !pair.First.Accounts.SequenceEqual(importersOf(pair.Second))))
        {
            _options = new AccountOptions
            {
                Name = Name,
                Limits = Claims.ToLimits(),
                Storage = Claims.ToStorage(),
                Exports = [.. Claims.Exports.Select(export => export.ToOptions(importersOf(export)))],
                Imports = imports,
                Mappings = [.. Claims.ToMappings()],
                Trace = Claims.Trace is { Dest.Length: > 0 } trace ? new(trace.Dest, trace.Sampling > 0 ? trace.Sampling : 100) : null,
            };
        }

        return _options;
    }

    private static string? Check(AccountClaims claims)
    {
        if (IsAbove(claims.Imports.Count, claims.Limits.Imports))
        {
            return "the account contains more imports than allowed by the operator";
        }

        if (IsAbove(claims.Exports.Count, claims.Limits.Exports))
        {
            return "the account contains more exports than allowed by the operator";
        }

        if (claims.Limits is { Exports: >= 0, Wildcards: false }
            && claims.Exports.Any(static export => !SubjectRules.IsLiteral(Encoding.UTF8.GetBytes(export.Subject))))
        {
            return "the account contains wildcard exports that are not allowed by the operator";
        }

        if (claims.Exports.FirstOrDefault(static export => !IsValid(export)) is { } wrong)
        {
            return $"invalid export \"{wrong.Subject}\"";
        }

        if (ListDestinations(claims).Any(static text => text.AsSpan().ContainsAny(" \t\r\n")))
        {
            return "the destination of a mapping, a trace or a latency report has white space";
        }

        return claims.DefaultPermissions.AreValid && claims.SigningKeys.All(static key => UserKey.TryParse(key.Key, PrefixByte.Account) is not null)
            ? AccountRules.CheckMappings(claims.ToMappings()).FirstOrDefault()
            : "its default permissions or signing keys are invalid";
    }

    /// <summary>Subjects, or their tokens, that the server writes into lines of the protocol. A function is replaced before, and may have blanks.</summary>
    private static IEnumerable<string?> ListDestinations(AccountClaims claims) =>
    [
        claims.Trace?.Dest,
        .. claims.Exports.Select(static export => export.ServiceLatency?.Results),
        .. claims.ToMappings().SelectMany(static mapping => mapping.Destinations).SelectMany(static one => one.Subject.Split('.'))
            .Where(static token => token is not ['{', '{', _, .., '}', '}']),
    ];

    private static bool IsAbove(int count, long limit) => limit >= 0 && count > limit;

    private static bool IsValid(ExportClaims export) => export.Type is ShareKind.Stream or ShareKind.Service
        && SubjectRules.IsValid(Encoding.UTF8.GetBytes(export.Subject))
        && (export.AccountTokenPosition == 0 || export.Subject.Split('.').ElementAtOrDefault(export.AccountTokenPosition - 1) == "*");
}
