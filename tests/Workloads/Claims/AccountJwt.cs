using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using NATS.NKeys;

namespace Bayou.Workloads.Claims;

/// <summary>The name and the keys of an account, which stay through all its JWTs.</summary>
internal sealed class Company(string name, Random random)
{
    public Account Account { get; } = new(name);

    public NKey Key { get; } = new(PrefixByte.Account, random);

    /// <summary>A signing key for users with permissions of their own.</summary>
    public NKey PlainKey { get; } = new(PrefixByte.Account, random);

    /// <summary>A signing key for users that get their permissions from its scope.</summary>
    public NKey ScopedKey { get; } = new(PrefixByte.Account, random);

    public override string ToString() => name;
}

/// <summary>A signing key of an account, with the permissions of all its users if it has a scope.</summary>
internal sealed record Signer(NKey Key, Grants? Scope)
{
    public JsonNode ToJson() =>
        Scope is null ? Key.Public : new JsonObject { ["kind"] = "user_scope", ["key"] = Key.Public, ["template"] = Scope.ToUserJson() };
}

/// <summary>One version of an account. Times are seconds since 1970.</summary>
internal sealed record AccountJwt(Company Company)
{
    public string Text { get; private init; } = "";

    public long IssuedAt { get; private init; }

    /// <summary>0 for never.</summary>
    public long Expires { get; init; }

    public ImmutableList<Signer> Signers { get; init; } = [];

    public Revocations Revoked { get; init; } = Revocations.None;

    public Grants Defaults { get; init; } = Grants.None;

    public bool RefusesBearers { get; init; }

    public bool MayStore { get; init; }

    public ImmutableList<Export> Exports { get; init; } = [];

    public ImmutableList<Import> Imports { get; init; } = [];

    /// <summary>The user as which its auth callout service logs in; null without one.</summary>
    public NKey? Porter { get; init; }

    /// <summary>The accounts to which that service may admit clients.</summary>
    public ImmutableList<Company> OpenToGuests { get; init; } = [];

    /// <summary>Signs the claims as they are. With <paramref name="issuer"/> the JWT names that key, and so has a wrong signature.</summary>
    public AccountJwt Issue(NKey key, long issuedAt, NKey? issuer = null)
    {
        var claims = new JsonObject
        {
            ["limits"] = new JsonObject
            {
                ["subs"] = -1, ["data"] = -1, ["payload"] = -1, ["imports"] = -1, ["exports"] = -1, ["conn"] = -1,
                ["disallow_bearer"] = RefusesBearers, ["disk_storage"] = MayStore ? -1 : 0,
            },
            ["signing_keys"] = new JsonArray([.. Signers.Select(static signer => signer.ToJson())]),
            ["revocations"] = Revoked.ToJson(),
            ["default_permissions"] = Defaults.ToJson(),
            ["exports"] = new JsonArray([.. Exports.Select(static export => export.ToJson())]),
            ["imports"] = new JsonArray([.. Imports.Select(static import => import.ToJson())]),
        };
        if (Porter is not null)
        {
            claims["authorization"] = new JsonObject
            {
                ["auth_users"] = new JsonArray(Porter.Public), ["allowed_accounts"] = OpenToGuests.Select(static one => one.Key.Public).ToJson(),
            };
        }

        return this with { IssuedAt = issuedAt, Text = key.Issue("account", Company.Key.Public, claims, issuedAt, Expires, issuer) };
    }

    public override string ToString() => $"{Company}@{IssuedAt}";
}

/// <summary>An operator's signed request to delete an account.</summary>
internal sealed record Deletion(Company Company, long IssuedAt, string Text);
