using System.Buffers;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Gateway.Channels;

/// <summary>Reads stored payloads, and decrypts those that are encrypted. Any thread.</summary>
public sealed class StoredPayloads(PayloadCipher? cipher)
{
    /// <summary>Returns a message's payload in plain text. Dispose of the result after reading.</summary>
    public Payload Open(in Record message) => Open(message.Payload, message.IsEncrypted);

    /// <summary>Returns the plain text of a payload that came from another process. Dispose of the result after reading.</summary>
    public Payload Open(ReadOnlySpan<byte> stored, bool isEncrypted)
    {
        if (!isEncrypted)
        {
            return new Payload(stored, rented: null, isReadable: true);
        }

        if (cipher is null || stored.Length < PayloadCipher.OverheadBytes)
        {
            return default;
        }

        var plain = ArrayPool<byte>.Shared.Rent(stored.Length);
        var target = plain.AsSpan(0, stored.Length - PayloadCipher.OverheadBytes);
        return new Payload(target, plain, cipher.TryDecrypt(stored, target));
    }

    /// <summary>A payload, possibly in a pooled array.</summary>
    public readonly ref struct Payload(ReadOnlySpan<byte> bytes, byte[]? rented, bool isReadable)
    {
        public ReadOnlySpan<byte> Bytes { get; } = bytes;

        /// <summary>False if the payload is encrypted and this server has another key, or none.</summary>
        public bool IsReadable { get; } = isReadable;

        public void Dispose()
        {
            if (rented is not null)
            {
                ArrayPool<byte>.Shared.Return(rented);
            }
        }
    }
}
