namespace Bayou.Workloads.Claims;

/// <summary>
/// Derives all rights from the claims that hold now, with no regard to how they came to hold or to when a client has connected. The rules are those of
/// nats-server 2.15, except that a guest is also closed when the JWT that it has brought is revoked.
/// </summary>
/// <param name="Held">The JWT that holds for each account.</param>
/// <param name="Pinned">The accounts that are open to their users; empty for all.</param>
/// <param name="Now">Seconds since 1970.</param>
internal sealed record RightsModel(IReadOnlyList<AccountJwt> Held, IReadOnlyList<Company> Pinned, long Now)
{
    /// <summary>The times at which a right ends by itself.</summary>
    public IEnumerable<long> Ends => Held.SelectMany(static jwt => jwt.Imports.Select(static import => import.Token?.Expires ?? 0).Append(jwt.Expires));

    public AccountJwt? Find(Company company) => Held.FirstOrDefault(jwt => jwt.Company == company);

    public bool IsValid(Company company) => Find(company) is { } account && !IsOver(account.Expires);

    /// <summary>The same with another JWT for an account, or with none.</summary>
    public RightsModel With(Company company, AccountJwt? jwt) =>
        this with { Held = [.. Held.Where(other => other.Company != company), .. jwt is null ? [] : new[] { jwt }] };

    /// <summary>The permissions of a user; null if it may not be connected.</summary>
    public Grants? Judge(SignedUser user)
    {
        if (Find(user.Company) is not { } account || IsOver(account.Expires) || IsOver(user.Expires) || account.Revoked.Include(user.Key.Public, user.IssuedAt)
            || FindSigner(account, user.Signer) is not { } signer || (signer.Scope is null) == (user.Grants is null))
        {
            return null;
        }

        // The account of the callout revokes only the user as which all guests come.
        var isLetIn = user.IsGuest
            ? Held.Any(gate => gate.OpenToGuests.Contains(user.Company) && gate.Revoked.Until.IsEmpty)
            : (Pinned.Count == 0 || Pinned.Contains(user.Company)) && !(user.IsBearer && account.RefusesBearers);
        return !isLetIn ? null : (signer.Scope ?? user.Grants) is { AreEmpty: false } own ? own : account.Defaults;
    }

    /// <summary>The accounts in which a published message arrives, each with its subject there.</summary>
    public IEnumerable<(Company Company, string Subject)> Follow(Company origin, string subject) =>
    [
        (origin, subject),
        .. from importer in Held
           from import in importer.Imports
           where subject == Sharing.Stream && import.Subject == subject && import.Exporter == origin && IsAllowed(importer.Company, import)
           select (importer.Company, Sharing.LocalOf(subject, origin)),
        .. from import in Find(origin)?.Imports ?? []
           where import.Subject == Sharing.Service && Sharing.LocalOf(import.Subject, import.Exporter) == subject && IsAllowed(origin, import)
           select (import.Exporter, import.Subject),
    ];

    private static Signer? FindSigner(AccountJwt account, NKey key) =>
        key == account.Company.Key ? new Signer(key, Scope: null) : account.Signers.Find(signer => signer.Key == key);

    private bool IsAllowed(Company importer, Import import) =>
        Find(import.Exporter) is { } exporter && exporter.Exports.Find(export => export.Subject == import.Subject) is { } export
        && (!export.NeedsToken || (import.Token is { } token && FindSigner(exporter, token.Signer) is { Scope: null } && !IsOver(token.Expires)
            && !export.Revoked.Include(importer.Key.Public, token.IssuedAt)));

    private bool IsOver(long expires) => expires > 0 && expires <= Now;
}
