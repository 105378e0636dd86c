using System.Buffers.Binary;
using System.Collections.Immutable;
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
/// single repeat reveals messages. A payload does not name the operator's key, so the keys that a cluster has had are tried, once for each salt. Any thread.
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

    /// <summary>Most ciphers that a thread caches, one per process that encrypted. A channel holds payloads of only a few processes.</summary>
    private const int MaxReady = 64;

    private readonly CipherKind _kind;
    private readonly MasterKey _key;
    private readonly MasterKey? _previous;
    private readonly ThreadLocal<Dictionary<(CipherKind Kind, UInt128 Salt), (AuthenticatedCipher Cipher, MasterKey Key)>> _ready = new(static () => []);
    private ImmutableArray<MasterKey> _former = [];
    private volatile MasterKey? _writing;
    private ulong _count;

    /// <param name="key">The operator's key, of any length; every server of a cluster has the same one.</param>
    /// <param name="kind">The cipher to encrypt with. Both kinds can be decrypted.</param>
    /// <param name="previousKey">The key that this one replaces; empty for none.</param>
    public PayloadCipher(string key, CipherKind kind, string previousKey = "")
    {
        _kind = kind;
        _writing = _key = MasterKey.Of(key);
        _previous = previousKey.Length == 0 || previousKey == key ? null : MasterKey.Of(previousKey);
    }

    /// <summary>
    /// Key stretching rounds. An operator's key may be a plain word; this makes each guess cost a tenth of a second. Only a simulation, which starts thousands
    /// of servers, lowers it.
    /// </summary>
    internal static int Stretching { get; set; } = 210_000;

    /// <summary>Fingerprint that tells this key from others, and says nothing else about it.</summary>
    public ReadOnlyMemory<byte> Fingerprint => _key.Fingerprint;

    /// <summary>Empty without a previous key.</summary>
    public ReadOnlyMemory<byte> PreviousFingerprint => _previous?.Fingerprint;

    /// <summary>Fingerprint of the key that new messages are under; empty while they are stored in plain.</summary>
    public ReadOnlyMemory<byte> WritingFingerprint => _writing?.Fingerprint;

    /// <summary>Whether new messages are to be encrypted. They are not while a cluster that had no key waits for all its servers to get one.</summary>
    public bool IsEncrypting => _writing is not null;

    /// <summary>Whether it is between <see cref="Wait"/> and <see cref="Switch"/>.</summary>
    public bool IsWaiting => _writing != _key;

    /// <summary>Completes when it is known which key is in force, and which came before. A server has to ask its cluster for that.</summary>
    public Task Settled { get; set; } = Task.CompletedTask;

    /// <summary>Stores messages as before this key, in plain or under the previous key, since other servers could not read them otherwise.</summary>
    public void Wait(bool isPlain) => _writing = isPlain ? null : Keep(_previous!);

    /// <summary>Stores messages under this key.</summary>
    public void Switch() => _writing = _key;

    /// <summary>The previous key, encrypted with this one; empty without one.</summary>
    public byte[] WrapPrevious() => _previous is null ? [] : Wrap(_previous);

    /// <summary>The keys that messages may be under besides this one, each encrypted with this one.</summary>
    public byte[][] WrapFormer() => [.. _former.Select(Wrap)];

    /// <summary>Adds keys for decryption. Each must be encrypted with a key that is already known; others are skipped.</summary>
    public void Learn(IEnumerable<byte[]> wrapped)
    {
        foreach (var encrypted in wrapped)
        {
            var master = new byte[KeyBytes];
            if (encrypted.Length == KeyBytes + OverheadBytes && TryDecrypt(encrypted, master))
            {
                Keep(new MasterKey(master));
            }
        }
    }

    /// <summary>Notes that messages are under the key of this fingerprint; false if it is not known.</summary>
    public bool TryAdopt(ReadOnlySpan<byte> fingerprint)
    {
        foreach (var key in Keys)
        {
            if (fingerprint.SequenceEqual(key.Fingerprint))
            {
                Keep(key);
                return true;
            }
        }

        return false;
    }

    /// <summary>Encrypts into a target that is <see cref="OverheadBytes"/> longer.</summary>
    public void Encrypt(ReadOnlySpan<byte> payload, Span<byte> target) => Encrypt(_writing ?? _key, payload, target);

    /// <summary>
    /// Decrypts into a target that is <see cref="OverheadBytes"/> shorter; false if the payload was encrypted with an unknown key or is damaged.
    /// </summary>
    public bool TryDecrypt(ReadOnlySpan<byte> encrypted, Span<byte> target)
    {
        if (encrypted.Length < OverheadBytes || encrypted[0] is not ((byte)CipherKind.Aes or (byte)CipherKind.ChaCha))
        {
            return false;
        }

        if (_ready.Value!.TryGetValue(IdOf(encrypted), out var ready))
        {
            return TryDecrypt(ready.Cipher, encrypted, target);
        }

        foreach (var key in Keys)
        {
            var cipher = Derive(key, encrypted);
            if (TryDecrypt(cipher, encrypted, target))
            {
                Remember(encrypted, cipher, key);
                return true;
            }

            cipher.Dispose();
        }

        return false;
    }

    /// <summary>Whether a payload is under this key, and not under a former one.</summary>
    public bool IsUnderKey(ReadOnlySpan<byte> encrypted) => encrypted.Length >= OverheadBytes
        && (_ready.Value!.ContainsKey(IdOf(encrypted)) || TryDecrypt(encrypted, new byte[encrypted.Length - OverheadBytes]))
        && _ready.Value[IdOf(encrypted)].Key == _key;

    public void Dispose() => _ready.Dispose();

    private IEnumerable<MasterKey> Keys => _previous is null ? [_key, .. _former] : [_key, _previous, .. _former];

    private static (CipherKind Kind, UInt128 Salt) IdOf(ReadOnlySpan<byte> encrypted) =>
        ((CipherKind)encrypted[0], BinaryPrimitives.ReadUInt128LittleEndian(encrypted.Slice(SaltOffset, SaltBytes)));

    private static void FillNonce(Span<byte> nonce, ReadOnlySpan<byte> encrypted)
    {
        nonce.Clear();
        encrypted.Slice(NumberOffset, sizeof(ulong)).CopyTo(nonce[(AuthenticatedCipher.NonceBytes - sizeof(ulong))..]);
    }

    private static bool TryDecrypt(AuthenticatedCipher cipher, ReadOnlySpan<byte> encrypted, Span<byte> target)
    {
        Span<byte> nonce = stackalloc byte[AuthenticatedCipher.NonceBytes];
        FillNonce(nonce, encrypted);
        try
        {
            cipher.Decrypt(nonce, encrypted[TextOffset..^AuthenticatedCipher.TagBytes], encrypted[^AuthenticatedCipher.TagBytes..], target);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private static AuthenticatedCipher Derive(MasterKey master, ReadOnlySpan<byte> encrypted)
    {
        Span<byte> key = stackalloc byte[KeyBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, master.Bytes, key, encrypted.Slice(SaltOffset, SaltBytes), "payload"u8);
        return new AuthenticatedCipher((CipherKind)encrypted[0], key);
    }

    private MasterKey Keep(MasterKey key)
    {
        ImmutableInterlocked.Update(
            ref _former, former => former.Prepend(_key).Any(known => known.Fingerprint.SequenceEqual(key.Fingerprint)) ? former : former.Add(key));
        return key;
    }

    private byte[] Wrap(MasterKey key)
    {
        var wrapped = new byte[KeyBytes + OverheadBytes];
        Encrypt(_key, key.Bytes, wrapped);
        return wrapped;
    }

    private void Encrypt(MasterKey key, ReadOnlySpan<byte> payload, Span<byte> target)
    {
        target[0] = (byte)_kind;
        key.Salt.CopyTo(target[SaltOffset..]);
        BinaryPrimitives.WriteUInt64LittleEndian(target[NumberOffset..], Interlocked.Increment(ref _count));
        Span<byte> nonce = stackalloc byte[AuthenticatedCipher.NonceBytes];
        FillNonce(nonce, target);
        var cipher = _ready.Value!.TryGetValue(IdOf(target), out var ready) ? ready.Cipher : Remember(target, Derive(key, target), key);
        cipher.Encrypt(nonce, payload, target.Slice(TextOffset, payload.Length), target[(TextOffset + payload.Length)..]);
    }

    private AuthenticatedCipher Remember(ReadOnlySpan<byte> encrypted, AuthenticatedCipher cipher, MasterKey key)
    {
        var ready = _ready.Value!;
        if (ready.Count >= MaxReady)
        {
            foreach (var old in ready.Values)
            {
                old.Cipher.Dispose();
            }

            ready.Clear();
        }

        ready.Add(IdOf(encrypted), (cipher, key));
        return cipher;
    }

    /// <summary>An operator's key after stretching, with the salt that this process encrypts with.</summary>
    private sealed class MasterKey(byte[] bytes)
    {
        public byte[] Bytes => bytes;

        public byte[] Salt { get; } = Chance.SecretBytes(SaltBytes);

        public byte[] Fingerprint { get; } =
            HKDF.DeriveKey(HashAlgorithmName.SHA256, bytes, FingerprintBytes, salt: [], info: Encoding.ASCII.GetBytes("fingerprint"));

        public static MasterKey Of(string key) =>
            new(Rfc2898DeriveBytes.Pbkdf2(key, "Bayou payloads at rest"u8, Stretching, HashAlgorithmName.SHA256, KeyBytes));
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
