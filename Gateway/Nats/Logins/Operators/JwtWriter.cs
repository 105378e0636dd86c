using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Writes JWTs as <see cref="JwtReader"/> reads them.</summary>
internal static class JwtWriter
{
    private const int SignatureBytes = 64;

    /// <summary>Signs claims in the name of the key's owner.</summary>
    public static string Sign<T>(Jwt<T> jwt, KeyPair key)
        where T : class, IClaims, new()
    {
        var content = JsonSerializer.SerializeToUtf8Bytes(jwt with { Issuer = key.GetPublicKey() }, JwtJson.ToWrite<Jwt<T>>());
        var signed = $"{JwtReader.UsualHeader}.{Base64Url.EncodeToString(content)}";
        var signature = new byte[SignatureBytes];
        key.Sign(Encoding.ASCII.GetBytes(signed), signature);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }
}
