using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>An import that an account asks for, with the exporter's activation where it has one.</summary>
internal sealed class SignedImport
{
    public SignedImport(ImportClaims claims)
    {
        (Claims, Options) = (claims, claims.ToOptions());
        Mistake = SubjectRenaming.Parse(Options.Subject, Options.LocalSubject, out _);

        // The signature cannot wait for a login, since the account's streams and its connected clients use the import without one.
        if (claims.Token.Length > 0 && JwtReader.Read<ActivationClaims>(claims.Token, out var activation) is null)
        {
            Activation = activation;
        }
    }

    public ImportClaims Claims { get; }

    public ImportOptions Options { get; }

    /// <summary>The error in the import's subjects; null for none.</summary>
    public string? Mistake { get; }

    /// <summary>The exporter's activation; null if it is missing, cannot be read or has an invalid signature.</summary>
    public Jwt<ActivationClaims>? Activation { get; }
}
