using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using NATS.NKeys;

namespace Bayou.Workloads.Claims;

/// <summary>The key of an operator, an account or a user, drawn from a seed.</summary>
internal sealed class NKey
{
    private static readonly string Header = Encode(new JsonObject { ["typ"] = "JWT", ["alg"] = "ed25519-nkey" });

    private readonly KeyPair _pair;

    public NKey(PrefixByte kind, Random random)
    {
        using var source = new Drawn(random);
        _pair = KeyPair.CreatePair(kind, source);
        Public = _pair.GetPublicKey();
    }

    public string Public { get; }

    public string Sign(string text)
    {
        var signature = new byte[64];
        _pair.Sign(Encoding.ASCII.GetBytes(text), signature);
        return Base64Url.EncodeToString(signature);
    }

    /// <summary>Writes a JWT. With <paramref name="issuer"/> it names that key as its issuer, so that its signature is wrong.</summary>
    public string Issue(string type, string subject, JsonObject claims, long issuedAt, long expires = 0, NKey? issuer = null, string audience = "")
    {
        (claims["type"], claims["version"]) = (type, 2);
        var content = new JsonObject
        {
            ["iat"] = issuedAt, ["exp"] = expires, ["iss"] = (issuer ?? this).Public, ["sub"] = subject, ["aud"] = audience, ["nats"] = claims,
        };
        var signed = $"{Header}.{Encode(content)}";
        return $"{signed}.{Sign(signed)}";
    }

    private static string Encode(JsonObject part) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(part.ToJsonString()));

#pragma warning disable RS0030 // The library takes its chance only in this form.
    private sealed class Drawn(Random random) : RandomNumberGenerator
    {
        public override void GetBytes(byte[] data) => random.NextBytes(data);
    }
#pragma warning restore RS0030
}
