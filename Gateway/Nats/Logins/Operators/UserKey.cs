using System.Buffers;
using System.Buffers.Text;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// The public key (NKey) of a user, account or operator. A client proves that it has the private key by signing the nonce from INFO.
/// </summary>
public sealed class UserKey
{
    private const int TextLength = 56;
    private const int SignatureBytes = 64;

    private readonly KeyPair _key;

    private UserKey(KeyPair key) => _key = key;

    /// <summary>Parses a public key; null if the text is not a valid key of the requested kind, by default a user key.</summary>
    public static UserKey? TryParse(string text, PrefixByte kind = PrefixByte.User)
    {
        try
        {
            return text.Length == TextLength && KeyPair.IsValidPublicKey(kind, text) ? new UserKey(KeyPair.FromPublicKey(text)) : null;
        }
        catch (Exception e) when (e is NKeysException or ArgumentException)
        {
            // The checksum is wrong, or the text is not base32.
            return null;
        }
    }

    /// <summary>Whether the key's owner has signed these bytes. The signature is base64 in either alphabet, with or without padding.</summary>
    public bool HasSigned(ReadOnlyMemory<byte> signed, string signature)
    {
        var bytes = new byte[SignatureBytes];
        return Base64Url.DecodeFromChars(signature.Replace('+', '-').Replace('/', '_'), bytes, out _, out var count) == OperationStatus.Done
            && count == bytes.Length && _key.Verify(signed, bytes);
    }
}
