using Bayou.Grains.Interfaces;
using Bayou.Records.Encryption;

namespace Bayou.Hosting;

/// <summary>Keeps a server from serving clients if it cannot decrypt the store, or if other servers could not read what it writes.</summary>
internal sealed class EncryptionGuard(IGrainFactory grains, PayloadCipher? cipher = null)
{
    /// <exception cref="IOException">The messages are encrypted, and not with the key of this server.</exception>
    public async Task RequireKeyAsync()
    {
        if (!await grains.GetGrain<IEncryptionGrain>(0).AcceptsAsync(cipher?.Fingerprint ?? ReadOnlyMemory<byte>.Empty))
        {
            throw new IOException(cipher is null
                ? "The messages in this store are encrypted, and there is no encryption_key"
                : "The messages in this store are encrypted with another key than the encryption_key that was given");
        }
    }
}
