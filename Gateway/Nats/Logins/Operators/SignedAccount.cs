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

    private readonly List<MappingOptions> _mappings = [];
    private readonly List<string> _wrongMappings = [];

    private AccountOptions? _options;

    private SignedAccount(string text, string source, Jwt<AccountClaims> jwt, bool needsSigningKeys, string? mistake)
    {
        (Text, Source, Jwt, Mistake) = (text, source, jwt, mistake);
        Signature = new JwtSignature(text, jwt.Issuer, AccountClaims.Issuer);
        if (mistake is not null)
        {
            return;
        }

        Imports = [.. jwt.Claims.Imports.Select(static import => new SignedImport(import))];
        foreach (var mapping in jwt.Claims.ToMappings())
        {
            if (Check(mapping) is { } wrong)
            {
                _wrongMappings.Add(wrong);
            }
            else
            {
                _mappings.Add(mapping);
            }
        }

        // A key of another algorithm signs nothing here. It must not close the account, whose other keys still do.
        foreach (var key in jwt.Claims.SigningKeys.Where(static key => UserKey.TryParse(key.Key, PrefixByte.Account) is not null))
        {
            _signers[key.Key] = key.Template;
        }

        if (needsSigningKeys || jwt.Claims.StrictSigningKeyUsage)
        {
            _signers.Remove(jwt.Subject);
        }
        else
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
    public IReadOnlyList<SignedImport> Imports { get; } = [];

    /// <summary>
    /// Why the account cannot be used; null if it can. Such a JWT has its place in the <see cref="ClaimOrder"/> all the same, since an older one may lack its
    /// revocations.
    /// </summary>
    public string? Mistake { get; }

    /// <summary>One line for each mapping that the account does without.</summary>
    public IReadOnlyList<string> WrongMappings => _wrongMappings;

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

    /// <summary>Reads an account JWT without verifying <see cref="Signature"/>. A <see cref="Mistake"/> in its claims is no error.</summary>
    public static string? Decode(string text, string source, TrustedOperators operators, out SignedAccount? account)
    {
        account = null;
        var unreadable = JwtReader.Decode<AccountClaims>(text, out var jwt);
        if (unreadable is not null)
        {
            if (JwtReader.Decode<UnreadAccountClaims>(text, out var bare) is not null)
            {
                return unreadable;
            }

            jwt = new() { Issuer = bare!.Issuer, Subject = bare.Subject, IssuedAt = bare.IssuedAt };
        }

        if (UserKey.TryParse(jwt!.Subject, PrefixByte.Account) is null)
        {
            return "its subject is no account public key";
        }

        if (!operators.Trust(jwt.Issuer))
        {
            return TrustedOperators.Problem;
        }

        account = new SignedAccount(text, source, jwt, operators.WantSigningKeys(jwt.Issuer), unreadable ?? Check(jwt.Claims));
        return null;
    }

    /// <summary>Whether a key may sign users of this account. Also returns the key's rights template, if it has one.</summary>
    public bool TryFindSigner(string key, out RightsClaims? rights) => _signers.TryGetValue(key, out rights);

    /// <summary>Whether a key may sign other things than users for this account. One with a template may not: it is given away to sign users alone.</summary>
    public bool IsSpokenForBy(string key) => TryFindSigner(key, out var template) && template is null;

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
                Mappings = _mappings,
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

        if (HasWhiteSpace(claims.Trace?.Dest) || claims.Exports.Any(static export => HasWhiteSpace(export.ServiceLatency?.Results)))
        {
            return "the destination of a trace or a latency report has white space";
        }

        return claims.DefaultPermissions.AreValid && claims.SigningKeys.All(static key => !string.IsNullOrEmpty(key.Key))
            ? null
            : "its default permissions or signing keys are invalid";
    }

    /// <summary>A function in a destination is replaced before the subject is used, and may have blanks.</summary>
    private static string? Check(MappingOptions mapping) =>
        mapping.Destinations.SelectMany(static one => one.Subject.Split('.'))
            .Any(static token => token is not ['{', '{', _, .., '}', '}'] && HasWhiteSpace(token))
            ? "the destination of a mapping has white space"
            : AccountRules.CheckMappings([mapping]).FirstOrDefault();

    /// <summary>The server writes destinations into lines of the protocol, where white space would end them.</summary>
    private static bool HasWhiteSpace(string? subject) => subject.AsSpan().ContainsAny(" \t\r\n");

    private static bool IsAbove(int count, long limit) => limit >= 0 && count > limit;

    private static bool IsValid(ExportClaims export) => export.Type is ShareKind.Stream or ShareKind.Service
        && SubjectRules.IsValid(Encoding.UTF8.GetBytes(export.Subject))
        && (export.AccountTokenPosition == 0 || export.Subject.Split('.').ElementAtOrDefault(export.AccountTokenPosition - 1) == "*");
}
