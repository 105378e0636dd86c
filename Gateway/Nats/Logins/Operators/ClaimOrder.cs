namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// The one rule for which JWT of an account holds, as in nats-server 2.15.4: of all its JWTs and deletions, the one that was issued last. It does not matter
/// whether they come from a file, a preload, a push or another server, or in which order, so servers that have seen the same agree.
/// </summary>
internal static class ClaimOrder
{
    public const string Older = "jwt is older than the stored jwt, it must be re-issued";
    public const string Deleted = "jwt was deleted, it must be re-issued";
    public const string Reissued = "jwt was re-issued after the delete";

    /// <summary>Why a JWT does not take the place of what is known about its account; null if it does.</summary>
    /// <param name="offered">The JWT.</param>
    /// <param name="known">The one that holds so far; null for none. Its signature may not have been checked yet.</param>
    /// <param name="deletion">The account's last deletion; null for none.</param>
    /// <param name="winsTie">Whether the offered JWT counts as later than another one of the same second.</param>
    public static string? Refuse(SignedAccount offered, SignedAccount? known, AccountDeletion? deletion, bool winsTie) =>
        deletion?.Ends(offered) == true ? Deleted
        : known?.Jwt.IssuedAt >= offered.Jwt.IssuedAt && !(winsTie && known.Jwt.IssuedAt == offered.Jwt.IssuedAt) && known.Signature.IsValid ? Older
        : null;

    /// <summary>Whether a deletion that names an account is later than this JWT of it.</summary>
    public static bool Ends(this AccountDeletion deletion, SignedAccount account) => deletion.IssuedAt >= account.Jwt.IssuedAt;

    /// <summary>The accounts of a deletion for which neither it nor a later one is among the last ones, each with that deletion.</summary>
    public static KeyValuePair<string, AccountDeletion>[] FindNews(this AccountDeletion deletion, IReadOnlyDictionary<string, AccountDeletion> last) =>
    [
        .. deletion.Names.Where(name => !(last.GetValueOrDefault(name)?.IssuedAt >= deletion.IssuedAt)).Select(name => KeyValuePair.Create(name, deletion)),
    ];
}
