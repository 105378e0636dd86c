using System.Buffers.Text;
using System.Text;
using NATS.NKeys;

namespace Bayou.Gateway.Peers.Uplinks;

/// <summary>
/// A user's key and optional JWT, read from a file in the format of the NATS tools: between lines of dashes, or bare. The file is read for every
/// connection, since such files are replaced before they expire.
/// </summary>
/// <param name="Seed">The private key: SU...</param>
/// <param name="Jwt">The user JWT for the remote server; null for a key alone.</param>
internal sealed record UplinkCredentials(string Seed, string? Jwt)
{
    private const int SignatureBytes = 64;

    /// <summary>First characters of all JWTs, since their header is JSON.</summary>
    private const string JwtStart = "eyJ";

    /// <exception cref="IOException">The file cannot be read, or something is missing in it.</exception>
    public static async Task<UplinkCredentials> ReadAsync(string file, bool hasJwt, CancellationToken cancellation)
    {
        var lines = await File.ReadAllLinesAsync(file, cancellation);
        return new UplinkCredentials(Find("SU", "key of a user"), hasJwt ? Find(JwtStart, "JWT") : null);

        string Find(string start, string name) =>
            lines.Select(static line => line.Trim()).FirstOrDefault(line => line.StartsWith(start, StringComparison.Ordinal))
            ?? throw new IOException($"{file} has no {name}");
    }

    /// <summary>Adds the user's JWT or public key to the login, with a signature of the server's nonce.</summary>
    /// <exception cref="IOException">The key is damaged.</exception>
    public UplinkConnect Sign(UplinkConnect login, string nonce)
    {
        try
        {
            using var key = KeyPair.FromSeed(Seed);
            var signature = new byte[SignatureBytes];
            key.Sign(Encoding.ASCII.GetBytes(nonce), signature);
            return login with { Jwt = Jwt, Key = Jwt is null ? key.GetPublicKey() : null, Signature = Base64Url.EncodeToString(signature) };
        }
        catch (Exception e) when (e is NKeysException or ArgumentException or IndexOutOfRangeException)
        {
            throw new IOException("the key of the user is damaged", e);
        }
    }
}
