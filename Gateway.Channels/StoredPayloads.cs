using System.Buffers;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Gateway.Channels;

/// <summary>Payloads as their publishers wrote them, wherever they are stored encrypted. Any thread.</summary>
public sealed class StoredPayloads(PayloadCipher? cipher)
{
    /// <summary>The payload of a message. Dispose of it once it was read.</summary>
    public Payload Open(in Record message) => Open(message.Payload, message.IsEncrypted);

    /// <summary>The same, of a message that came from another process.</summary>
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

    /// <summary>A payload, perhaps in an array of the pool.</summary>
    public readonly ref struct Payload(ReadOnlySpan<byte> bytes, byte[]? rented, bool isReadable)
    {
        public ReadOnlySpan<byte> Bytes { get; } = bytes;

        /// <summary>False where this server has another key, or none.</summary>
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
