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
        if (claims.Token.Length > 0 && JwtReader.Decode<ActivationClaims>(claims.Token, out var activation) is null)
        {
            (Activation, Signature) = (activation, new JwtSignature(claims.Token, activation!.Issuer, ActivationClaims.Issuer));
        }
    }

    public ImportClaims Claims { get; }

    public ImportOptions Options { get; }

    /// <summary>The error in the import's subjects; null for none.</summary>
    public string? Mistake { get; }

    /// <summary>The exporter's activation; null if it is missing or cannot be read.</summary>
    public Jwt<ActivationClaims>? Activation { get; }

    /// <summary>The signature of <see cref="Activation"/>.</summary>
    public JwtSignature? Signature { get; }
}
