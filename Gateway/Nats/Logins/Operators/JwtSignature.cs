using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// Signature of a JWT. It is verified once, on first use, because that takes up to a millisecond and a server may have thousands. Any thread.
/// </summary>
/// <param name="text">The JWT.</param>
/// <param name="issuer">The public key of the claimed signer.</param>
/// <param name="kind">What kind of key that must be.</param>
internal sealed class JwtSignature(string text, string issuer, PrefixByte kind)
{
    /// <summary>nats-server's error message for an invalid signature.</summary>
    public const string Problem = "claim failed signature verification";

    private readonly Lazy<bool> _isValid = new(() => JwtReader.IsSigned(text, issuer, kind));

    /// <summary>Whether the owner of the key has signed the text. The first access verifies the signature.</summary>
    public bool IsValid => _isValid.Value;

    /// <summary>Whether the signature has already been verified and found invalid.</summary>
    public bool IsRefuted => _isValid is { IsValueCreated: true, Value: false };
}
