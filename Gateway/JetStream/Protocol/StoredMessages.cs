using System.Buffers;
using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Converts messages of streams between what clients see and what is stored, which differ where the store is encrypted. Any thread.</summary>
internal sealed partial class StoredMessages(RecordEncryption encryption, ILogger? logger = null)
{
    private readonly PayloadCipher? _cipher = encryption.Cipher;
    private readonly StoredPayloads _payloads = new(encryption.Cipher);
    private bool _hasReported;

    public RecordEncryption Encryption => encryption;

    /// <inheritdoc cref="StoredPayloads.Open(in Record)"/>
    public StoredPayloads.Payload OpenPayload(in Record message) => _payloads.Open(message);

    /// <summary>Returns the headers in plain text. Dispose of the result after reading.</summary>
    public StoredPayloads.Payload OpenHeaders(ReadOnlySpan<byte> stored)
    {
        if (_cipher is null || stored.IsEmpty)
        {
            return new(stored, rented: null, isReadable: true);
        }

        var plain = ArrayPool<byte>.Shared.Rent(stored.Length);
        return new(EncryptedHeaders.TryDecrypt(stored, _cipher, plain, out var length) ? plain.AsSpan(0, length) : stored, plain, isReadable: true);
    }

    /// <summary>Decrypts a message if it is encrypted.</summary>
    /// <exception cref="InvalidDataException">This server lacks its key.</exception>
    public StoredMessage Open(StoredMessage message)
    {
        if (!message.IsEncrypted)
        {
            return message;
        }

        using var headers = OpenHeaders(message.Headers);
        using var payload = _payloads.Open(message.Payload, isEncrypted: true);
        return CanRead(payload)
            ? message with { Headers = headers.Bytes.ToArray(), Payload = payload.Bytes.ToArray(), IsEncrypted = false }
            : throw new InvalidDataException($"Message {message.Sequence} is encrypted with a key that this server lacks.");
    }

    /// <summary>Takes in a message of a backup or another system: marks its sender as unverified, and encrypts it if the store is encrypted.</summary>
    public StoredMessage Seal(StoredMessage message) => encryption.Seal(SenderHeader.Distrust(message));

    /// <summary>Whether a payload was decrypted. Only the first failure is logged, since all have the same cause: this process's key.</summary>
    public bool CanRead(in StoredPayloads.Payload payload)
    {
        if (!payload.IsReadable && logger is not null && !Interlocked.Exchange(ref _hasReported, true))
        {
            LogNotDecrypted(logger);
        }

        return payload.IsReadable;
    }

    [LoggerMessage(3263, LogLevel.Error, "This server lacks the encryption key of some messages, and delivers none of them. Give it the key in force")]
    private static partial void LogNotDecrypted(ILogger logger);
}
