using System.Security.Cryptography;
using System.Text;

namespace Bayou.Import.JetStream;

/// <summary>
/// Opens the key files of one account or Raft group. Each block, stream and consumer has a random key, sealed with one that is derived from the operator's.
/// A store may be in the middle of a change of key or cipher, so each file is tried with all of them.
/// </summary>
/// <param name="secrets">The operator's keys: the present one, and the previous one.</param>
/// <param name="owner">The name of the account or group.</param>
internal sealed class StoreKeys(IReadOnlyList<string> secrets, string owner)
{
    private const int KeyBytes = 32;

    /// <summary>Opens a key file; null if none of the keys fits.</summary>
    /// <param name="file">Content of the key file.</param>
    /// <param name="context">Names what the key is for.</param>
    public FileKey? Open(byte[] file, string context)
    {
        foreach (var secret in secrets)
        {
            var derived = HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(owner + context));
            FileCipher[] ciphers = ChaCha20Poly1305.IsSupported ? [new ChaChaFileCipher(derived), new AesFileCipher(derived)] : [new AesFileCipher(derived)];
            foreach (var cipher in ciphers)
            {
                if (cipher.Open(file) is { Length: KeyBytes } key)
                {
                    return new FileKey(cipher.With(key), file[..cipher.NonceBytes]);
                }
            }
        }

        return null;
    }

    /// <summary>The refusal of a store whose files the keys do not open.</summary>
    public SourceException Refuse(string folder) => new(secrets.Count == 0
        ? $"{folder} is encrypted, and there is no key: set the one that nats-server had, as jetstream {{ key }}."
        : $"{folder} is encrypted with another key than jetstream {{ key }} and {{ prev_key }}, or its key file is damaged.");
}

/// <summary>The key of one block, stream or consumer, with the nonce that it was sealed with.</summary>
internal sealed record FileKey(FileCipher Cipher, byte[] Nonce);
