namespace Bayou.Gateway.Logins.Operators;

/// <summary>A signed request to delete accounts, as <c>nsc</c> sends it.</summary>
internal sealed record AccountDeletion(string Text, Jwt<DeletionClaims> Jwt)
{
    public IReadOnlyList<string> Names => Jwt.Claims.Accounts;

    public long IssuedAt => Jwt.IssuedAt;

    /// <summary>Reads the JWT and verifies its signature. The caller must check that the issuer is trusted.</summary>
    /// <returns>The error; null on success.</returns>
    public static string? Read(string text, out AccountDeletion? deletion)
    {
        var problem = JwtReader.Read<DeletionClaims>(text, out var jwt);
        deletion = jwt is null ? null : new AccountDeletion(text, jwt);
        return problem;
    }
}
