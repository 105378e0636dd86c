using System.Security.Cryptography;

namespace Bayou.Records.Encryption;

/// <summary>AES-GCM or ChaCha20-Poly1305 with one key. Not thread-safe.</summary>
internal sealed class AuthenticatedCipher : IDisposable
{
    public const int NonceBytes = 12;
    public const int TagBytes = 16;

    private readonly AesGcm? _aes;
    private readonly ChaCha20Poly1305? _chaCha;

    public AuthenticatedCipher(CipherKind kind, ReadOnlySpan<byte> key)
    {
        if (kind == CipherKind.Aes)
        {
            _aes = new AesGcm(key, TagBytes);
        }
        else
        {
            _chaCha = new ChaCha20Poly1305(key);
        }
    }

    public void Encrypt(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> plain, Span<byte> encrypted, Span<byte> tag)
    {
        _aes?.Encrypt(nonce, plain, encrypted, tag);
        _chaCha?.Encrypt(nonce, plain, encrypted, tag);
    }

    /// <exception cref="AuthenticationTagMismatchException">The key is wrong, or the encrypted bytes were changed.</exception>
    public void Decrypt(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> encrypted, ReadOnlySpan<byte> tag, Span<byte> plain)
    {
        _aes?.Decrypt(nonce, encrypted, tag, plain);
        _chaCha?.Decrypt(nonce, encrypted, tag, plain);
    }

    public void Dispose()
    {
        _aes?.Dispose();
        _chaCha?.Dispose();
    }
}
