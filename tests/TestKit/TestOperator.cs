using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using NATS.NKeys;

namespace Bayou.TestKit;

/// <summary>The operator of a NATS system with one account, whose users log in with signed JWTs.</summary>
public sealed class TestOperator : IDisposable
{
    public TestUserKey Key { get; } = new(PrefixByte.Operator);

    public TestUserKey Account { get; } = new(PrefixByte.Account);

    public string Jwt => Sign(Key, Key.Public, new { type = "operator", version = 2 });

    /// <summary>Configuration of a server that trusts this operator.</summary>
    public string Configuration => Configure((Account, SignAccount()));

    /// <summary>Configuration with these accounts.</summary>
    public string Configure(params (TestUserKey Account, string Jwt)[] accounts) =>
        $"operator: {Jwt}\nresolver: MEMORY\nresolver_preload: {{ {string.Join(", ", accounts.Select(static one => $"{one.Account.Public}: {one.Jwt}"))} }}\n";

    /// <summary>JWT of an account, by default its own one, without limits. <paramref name="more"/> adds claims.</summary>
    public string SignAccount(object? more = null, TestUserKey? account = null, long expires = 0, long issuedAt = 1)
    {
        object limits = new { subs = -1, data = -1, payload = -1, imports = -1, exports = -1, wildcards = true, conn = -1, leaf = -1 };

        // So nsc writes an empty list.
        object authorization = new { auth_users = (string[]?)null };
        return Sign(Key, (account ?? Account).Public, Join(new { limits, authorization, type = "account", version = 2 }, more), expires, issuedAt: issuedAt);
    }

    /// <summary>JWT of a user, by default signed by the account, without limits.</summary>
    public string SignUser(TestUserKey user, object? more = null, TestUserKey? signer = null, long expires = 0) =>
        Sign(signer ?? Account, user.Public, Join(new { subs = -1, data = -1, payload = -1, type = "user", version = 2 }, more), expires);

    /// <summary>Writes the credentials file of a new user.</summary>
    public string CreateCredentials()
    {
        using var user = new TestUserKey();
        return CreateCredentials(user);
    }

    /// <summary>Writes the credentials file of a user.</summary>
    public string CreateCredentials(TestUserKey user) =>
        $"-----BEGIN NATS USER JWT-----\n{SignUser(user)}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n{user.Seed}\n"
            + "------END USER NKEY SEED------\n";

    public void Dispose()
    {
        Key.Dispose();
        Account.Dispose();
    }

    /// <summary>A JWT of any kind.</summary>
    public static string Sign(
        TestUserKey issuer, string subject, object claims, long expires = 0, string name = "", long issuedAt = 1, string audience = "")
    {
        var header = Encode(new { typ = "JWT", alg = "ed25519-nkey" });
        var content = $"{header}.{Encode(new { iat = issuedAt, exp = expires, iss = issuer.Public, sub = subject, aud = audience, name, nats = claims })}";
        return $"{content}.{issuer.Sign(content)}";
    }

    /// <summary>A JWT as the first version had it: the kind is beside the claims, and the header is not signed.</summary>
    public static string SignFirstVersion(TestUserKey issuer, string subject, string type, object claims, string? account = null)
    {
        var content = Encode(new { iat = 1, iss = issuer.Public, sub = subject, type, issuer_account = account, nats = claims });
        return $"{Encode(new { typ = "jwt", alg = "ed25519" })}.{content}.{issuer.Sign(content)}";
    }

    /// <summary>Adds claims to others.</summary>
    public static JsonObject Join(object claims, object? more)
    {
        var all = JsonSerializer.SerializeToNode(claims)!.AsObject();
        foreach (var (name, value) in JsonSerializer.SerializeToNode(more)?.AsObject() ?? [])
        {
            all[name] = value?.DeepClone();
        }

        return all;
    }

    private static string Encode(object part) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(JsonSerializer.Serialize(part)));
}
