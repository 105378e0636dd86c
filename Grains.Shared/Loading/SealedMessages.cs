using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Shared.Loading;

/// <summary>Encrypts messages that come from elsewhere, before they travel to their stream's leader.</summary>
public static class SealedMessages
{
    /// <summary>Gives a plain message as the store is to have it.</summary>
    public static StoredMessage Seal(this RecordEncryption encryption, StoredMessage message)
    {
        if (encryption.Cipher is not { IsEncrypting: true } cipher)
        {
            return message;
        }

        var payload = new byte[message.Payload.Length + PayloadCipher.OverheadBytes];
        cipher.Encrypt(message.Payload, payload);
        return message with { Headers = encryption.SealHeaders(message.Headers).ToArray(), Payload = payload, IsEncrypted = true };
    }
}
