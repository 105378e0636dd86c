using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Bayou.Records.Encryption;

/// <summary>
/// Encrypts the payloads of messages on their way to the store, and decrypts them on their way out.
/// <code>
///   0  u8       cipher, see CipherKind
///   1  16 bytes salt, random for each process that encrypts: the process's key is derived from the operator's key and this salt
///  17  u64      number of the payload under that key, little endian; with four zeros before it, the nonce
///  25           the payload, as long as it was, and a tag of 16 bytes
/// </code>
/// Each process has its own key, so the nonce can be a counter. Random nonces would repeat within the messages that a busy server takes in an hour, and a
/// single repeat reveals messages. Any thread.
/// </summary>
public sealed class PayloadCipher : IDisposable
{
    /// <summary>Bytes that encryption adds to a payload.</summary>
    public const int OverheadBytes = TextOffset + AuthenticatedCipher.TagBytes;

    /// <summary>Bytes of a <see cref="Fingerprint"/>.</summary>
    public const int FingerprintBytes = 16;

    private const int SaltOffset = 1;
    private const int SaltBytes = 16;
    private const int NumberOffset = SaltOffset + SaltBytes;
    private const int TextOffset = NumberOffset + sizeof(ulong);
    private const int KeyBytes = 32;

    /// <summary>Key stretching rounds. An operator's key may be a plain word; this makes each guess cost a tenth of a second.</summary>
    private const int Stretching = 210_000;

    /// <summary>Most ciphers that a thread caches, one per process that encrypted. A channel holds payloads of only a few processes.</summary>
    private const int MaxReady = 64;

    private readonly CipherKind _kind;
    private readonly byte[] _master;
    private readonly byte[] _salt = RandomNumberGenerator.GetBytes(SaltBytes);
    private readonly ThreadLocal<Dictionary<(CipherKind Kind, UInt128 Salt), AuthenticatedCipher>> _ready = new(static () => []);
    private ulong _count;

    /// <param name="key">The operator's key, of any length; every server of a cluster has the same one.</param>
    /// <param name="kind">The cipher to encrypt with. Both kinds can be decrypted.</param>
    public PayloadCipher(string key, CipherKind kind)
    {
        _kind = kind;
        _master = Rfc2898DeriveBytes.Pbkdf2(key, "Bayou payloads at rest"u8, Stretching, HashAlgorithmName.SHA256, KeyBytes);
        Fingerprint = HKDF.DeriveKey(HashAlgorithmName.SHA256, _master, FingerprintBytes, salt: [], info: Encoding.ASCII.GetBytes("fingerprint"));
    }

    /// <summary>Fingerprint that tells this key from others, and says nothing else about it.</summary>
    public ReadOnlyMemory<byte> Fingerprint { get; }

    /// <summary>Encrypts into a target that is <see cref="OverheadBytes"/> longer.</summary>
    public void Encrypt(ReadOnlySpan<byte> payload, Span<byte> target)
    {
        target[0] = (byte)_kind;
        _salt.CopyTo(target[SaltOffset..]);
        BinaryPrimitives.WriteUInt64LittleEndian(target[NumberOffset..], Interlocked.Increment(ref _count));
        Span<byte> nonce = stackalloc byte[AuthenticatedCipher.NonceBytes];
        FillNonce(nonce, target);
        CipherOf(target).Encrypt(nonce, payload, target.Slice(TextOffset, payload.Length), target[(TextOffset + payload.Length)..]);
    }

    /// <summary>
    /// Decrypts into a target that is <see cref="OverheadBytes"/> shorter; false if the payload was encrypted with another key or is damaged.
    /// </summary>
    public bool TryDecrypt(ReadOnlySpan<byte> encrypted, Span<byte> target)
    {
        if (encrypted.Length < OverheadBytes || encrypted[0] is not ((byte)CipherKind.Aes or (byte)CipherKind.ChaCha))
        {
            return false;
        }

        Span<byte> nonce = stackalloc byte[AuthenticatedCipher.NonceBytes];
        FillNonce(nonce, encrypted);
        try
        {
            CipherOf(encrypted).Decrypt(nonce, encrypted[TextOffset..^AuthenticatedCipher.TagBytes], encrypted[^AuthenticatedCipher.TagBytes..], target);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _ready.Dispose();

    private static void FillNonce(Span<byte> nonce, ReadOnlySpan<byte> encrypted)
    {
        nonce.Clear();
        encrypted.Slice(NumberOffset, sizeof(ulong)).CopyTo(nonce[(AuthenticatedCipher.NonceBytes - sizeof(ulong))..]);
    }

    private AuthenticatedCipher CipherOf(ReadOnlySpan<byte> encrypted)
    {
        var salt = encrypted.Slice(SaltOffset, SaltBytes);
        var id = ((CipherKind)encrypted[0], BinaryPrimitives.ReadUInt128LittleEndian(salt));
        var ready = _ready.Value!;
        if (ready.TryGetValue(id, out var cipher))
        {
            return cipher;
        }

        if (ready.Count >= MaxReady)
        {
            foreach (var old in ready.Values)
            {
                old.Dispose();
            }

            ready.Clear();
        }

        Span<byte> key = stackalloc byte[KeyBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _master, key, salt, "payload"u8);
        cipher = new AuthenticatedCipher(id.Item1, key);
        ready.Add(id, cipher);
        return cipher;
    }
}

/// <summary>How payloads are encrypted. The numbers are those that are stored.</summary>
public enum CipherKind : byte
{
    /// <summary>AES-256-GCM, which most processors have instructions for (<c>AES</c>).</summary>
    Aes = 1,

    /// <summary>ChaCha20-Poly1305 (<c>CHACHA</c>).</summary>
    ChaCha = 2,
}
