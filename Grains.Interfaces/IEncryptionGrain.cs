namespace Bayou.Grains.Interfaces;

/// <summary>Knows which key the payloads in this cluster are encrypted with. There is one, with key 0.</summary>
[Alias("Bayou.IEncryptionGrain")]
public interface IEncryptionGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Whether a server with this key may serve clients. The first key given becomes the cluster's key. False if the cluster already has a key, and the server
    /// has another one or none.
    /// </summary>
    /// <param name="fingerprint">Fingerprint of the key; empty for a server that does not encrypt.</param>
    [Alias("Accepts")]
    Task<bool> AcceptsAsync(ReadOnlyMemory<byte> fingerprint);
}
