using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Bayou.Import.JetStream;

/// <summary>
/// One of nats-server's two ciphers with a key of 32 bytes. Small files are sealed with a tag, and blocks are only mixed with a key stream. Both ciphers take
/// longer nonces than those of .NET, so the steps from such a nonce to the primitives of .NET are made here.
/// </summary>
internal abstract class FileCipher
{
    protected const int TagBytes = 16;

    public abstract int NonceBytes { get; }

    /// <summary>The same cipher with another key.</summary>
    public abstract FileCipher With(byte[] key);

    /// <summary>Decrypts a nonce followed by what was sealed with it; null for another key, or damage.</summary>
    public byte[]? Open(ReadOnlySpan<byte> bytes) => bytes.Length < NonceBytes ? null : Open(bytes[..NonceBytes], bytes[NonceBytes..]);

    public byte[]? Open(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> bytes) =>
        bytes.Length < TagBytes ? null : Open(nonce, bytes[..^TagBytes], bytes[^TagBytes..]);

    /// <summary>Decrypts a block in place.</summary>
    public abstract void Unmix(ReadOnlySpan<byte> nonce, Span<byte> bytes);

    protected abstract byte[]? Open(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> content, ReadOnlySpan<byte> tag);

    protected static void Xor(Span<byte> bytes, ReadOnlySpan<byte> stream)
    {
        var at = 0;
        for (; at + Vector<byte>.Count <= bytes.Length; at += Vector<byte>.Count)
        {
            (new Vector<byte>(bytes[at..]) ^ new Vector<byte>(stream[at..])).CopyTo(bytes[at..]);
        }

        for (; at < bytes.Length; at++)
        {
            bytes[at] ^= stream[at];
        }
    }
}

/// <summary>AES-256: GCM with a nonce of 16 bytes (NIST SP 800-38D), and CTR for blocks.</summary>
internal sealed class AesFileCipher(byte[] key) : FileCipher
{
    private const int BlockBytes = 16;
    private const int ChunkBytes = 64 * 1024;

    public override int NonceBytes => BlockBytes;

    public override FileCipher With(byte[] key) => new AesFileCipher(key);

    public override void Unmix(ReadOnlySpan<byte> nonce, Span<byte> bytes) => Count(BinaryPrimitives.ReadUInt128BigEndian(nonce), UInt128.MaxValue, bytes);

    protected override byte[]? Open(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> content, ReadOnlySpan<byte> tag)
    {
        var zero = new byte[BlockBytes];
        Count(UInt128.Zero, uint.MaxValue, zero);
        var factor = BinaryPrimitives.ReadUInt128BigEndian(zero);

        // The first counter encrypts the tag, and the following ones the content.
        byte[] plain = [.. tag, .. content];
        Count(Hash(factor, nonce), uint.MaxValue, plain);
        return BinaryPrimitives.ReadUInt128BigEndian(plain) == Hash(factor, content) ? plain[TagBytes..] : null;
    }

    /// <summary>GHASH of some bytes and their length.</summary>
    private static UInt128 Hash(UInt128 factor, ReadOnlySpan<byte> bytes)
    {
        var sum = UInt128.Zero;
        Span<byte> block = stackalloc byte[BlockBytes];
        for (var at = 0; at < bytes.Length; at += BlockBytes)
        {
            block.Clear();
            bytes.Slice(at, Math.Min(BlockBytes, bytes.Length - at)).CopyTo(block);
            sum = Multiply(sum ^ BinaryPrimitives.ReadUInt128BigEndian(block), factor);
        }

        return Multiply(sum ^ ((ulong)bytes.Length * 8), factor);
    }

    private static UInt128 Multiply(UInt128 left, UInt128 right)
    {
        var product = UInt128.Zero;
        for (var bit = 0; bit < 128; bit++, left <<= 1)
        {
            product ^= right & (UInt128.Zero - (left >> 127));
            right = (right >> 1) ^ (new UInt128(0xe1UL << 56, 0) & (UInt128.Zero - (right & 1)));
        }

        return product;
    }

    /// <summary>Mixes bytes with encrypted counters, of which only the bits of the mask count up.</summary>
    private void Count(UInt128 counter, UInt128 mask, Span<byte> bytes)
    {
        using var aes = Aes.Create();
        aes.Key = key;
        var stream = new byte[Math.Min(ChunkBytes, (bytes.Length + BlockBytes - 1) / BlockBytes * BlockBytes)];
        for (; !bytes.IsEmpty; bytes = bytes[Math.Min(stream.Length, bytes.Length)..])
        {
            for (var at = 0; at < stream.Length; at += BlockBytes, counter = (counter & ~mask) | ((counter + 1) & mask))
            {
                BinaryPrimitives.WriteUInt128BigEndian(stream.AsSpan(at), counter);
            }

            aes.EncryptEcb(stream, stream, PaddingMode.None);
            Xor(bytes[..Math.Min(stream.Length, bytes.Length)], stream);
        }
    }
}

/// <summary>XChaCha20, with Poly1305 or without: ChaCha20 (RFC 8439) under a key that is derived from the first 16 bytes of the nonce.</summary>
internal sealed class ChaChaFileCipher(byte[] key) : FileCipher
{
    private const int BlockBytes = 64;
    private const int DerivingBytes = 16;

    public override int NonceBytes => 24;

    public override FileCipher With(byte[] key) => new ChaChaFileCipher(key);

    public override void Unmix(ReadOnlySpan<byte> nonce, Span<byte> bytes)
    {
        // The sealing cipher has the same key stream, but leaves out its first block.
        var derived = Derive(nonce);
        var start = StateOf(derived, [0, 0, 0, 0, .. Shorten(nonce)]);
        var first = Shuffle(start).Zip(start, static (shuffled, word) => shuffled + word).ToArray();
        Xor(bytes[..Math.Min(BlockBytes, bytes.Length)], MemoryMarshal.AsBytes(first.AsSpan()));
        if (bytes.Length > BlockBytes)
        {
            using var cipher = new ChaCha20Poly1305(derived);
            cipher.Encrypt(Shorten(nonce), bytes[BlockBytes..], bytes[BlockBytes..], stackalloc byte[TagBytes]);
        }
    }

    protected override byte[]? Open(ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> content, ReadOnlySpan<byte> tag)
    {
        var plain = new byte[content.Length];
        using var cipher = new ChaCha20Poly1305(Derive(nonce));
        try
        {
            cipher.Decrypt(Shorten(nonce), content, tag, plain);
            return plain;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    private static byte[] Shorten(ReadOnlySpan<byte> nonce) => [0, 0, 0, 0, .. nonce[DerivingBytes..]];

    private static uint[] StateOf(byte[] key, ReadOnlySpan<byte> rest)
    {
        ReadOnlySpan<byte> state = [.. "expand 32-byte k"u8, .. key, .. rest];
        return MemoryMarshal.Cast<byte, uint>(state).ToArray();
    }

    /// <summary>The twenty rounds: in turn on the columns and on the diagonals of the state.</summary>
    private static uint[] Shuffle(uint[] start)
    {
        uint[] words = [.. start];
        for (var round = 0; round < 20; round++)
        {
            for (int a = 0, slant = round & 1; a < 4; a++)
            {
                var (b, c, d) = (4 + ((a + slant) & 3), 8 + ((a + (2 * slant)) & 3), 12 + ((a + (3 * slant)) & 3));
                words[d] = BitOperations.RotateLeft(words[d] ^ (words[a] += words[b]), 16);
                words[b] = BitOperations.RotateLeft(words[b] ^ (words[c] += words[d]), 12);
                words[d] = BitOperations.RotateLeft(words[d] ^ (words[a] += words[b]), 8);
                words[b] = BitOperations.RotateLeft(words[b] ^ (words[c] += words[d]), 7);
            }
        }

        return words;
    }

    private byte[] Derive(ReadOnlySpan<byte> nonce)
    {
        var shuffled = MemoryMarshal.AsBytes(Shuffle(StateOf(key, nonce[..DerivingBytes])).AsSpan());
        return [.. shuffled[..16], .. shuffled[^16..]];
    }
}
