using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Claims;

/// <summary>A user whom an account has signed. Times are seconds since 1970.</summary>
/// <param name="Name">For the story, and for the auth callout.</param>
/// <param name="Company">The account that its JWT names.</param>
/// <param name="Key">Its own key.</param>
/// <param name="Signer">The key that signs its JWT.</param>
/// <param name="IssuedAt">When its JWT was issued.</param>
internal sealed record SignedUser(string Name, Company Company, NKey Key, NKey Signer, long IssuedAt)
{
    /// <summary>0 for never.</summary>
    public long Expires { get; init; }

    /// <summary>Its own permissions; null for a JWT without any rights, as a key with a scope needs it.</summary>
    public Grants? Grants { get; init; } = Grants.None;

    public bool IsBearer { get; init; }

    /// <summary>Whether it only gives its name, and gets its JWT from the auth callout, for a key that the server draws.</summary>
    public bool IsGuest { get; init; }

    /// <summary>Its JWT, about a public key.</summary>
    public string Issue(string key)
    {
        var claims = Grants?.ToUserJson() ?? [];
        claims["bearer_token"] = IsBearer;
        claims["issuer_account"] = Signer == Company.Key ? "" : Company.Key.Public;
        return Signer.Issue("user", key, claims, IssuedAt, Expires);
    }

    /// <summary>Makes its login. A guest brings the JWT <paramref name="sentinel"/>, or none if that is empty.</summary>
    public Login ToLogin(string sentinel = "", bool isForOneTry = true)
    {
        var jwt = IsGuest ? sentinel : Issue(Key.Public);
        return new Login(Company.Account, IsGuest ? new JsonObject { ["user"] = Name, ["password"] = "" } : null)
        {
            IsForOneTry = isForOneTry,
            Prove = (connect, nonce) => (connect["jwt"], connect["sig"]) = (jwt, IsGuest || IsBearer ? "" : Key.Sign(nonce)),
        };
    }

    public override string ToString() => Name;
}
