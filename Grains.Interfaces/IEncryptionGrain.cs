namespace Bayou.Grains.Interfaces;

/// <summary>Knows which key the payloads in this cluster are encrypted with. There is one, with key 0.</summary>
[Alias("Bayou.IEncryptionGrain")]
public interface IEncryptionGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Whether a server with this key may serve clients. The first key given becomes the cluster's key. False if the cluster already has a key, and the server
    /// has another one or none; also if the key is changing or has changed, so that the server must ask <see cref="OfferAsync"/>.
    /// </summary>
    /// <param name="fingerprint">Fingerprint of the key; empty for a server that does not encrypt.</param>
    [Alias("Accepts")]
    Task<bool> AcceptsAsync(ReadOnlyMemory<byte> fingerprint);

    /// <summary>Offers a server's key, which comes into force once all servers have it.</summary>
    [Alias("Offer")]
    Task<KeyRing> OfferAsync(KeyOffer offer);
}

/// <summary>The keys of a server, and what it knows of the others.</summary>
/// <param name="Fingerprint">Fingerprint of its key.</param>
/// <param name="PreviousFingerprint">Fingerprint of its <c>prev_key</c>; empty for none.</param>
/// <param name="Previous">That key, encrypted with the new one.</param>
[GenerateSerializer, Immutable, Alias("Bayou.KeyOffer")]
public sealed record KeyOffer([property: Id(0)] byte[] Fingerprint, [property: Id(1)] byte[] PreviousFingerprint, [property: Id(2)] byte[] Previous)
{
    /// <summary>A gateway follows the servers, and changes nothing.</summary>
    [Id(3)] public bool IsOfGateway { get; init; }

    /// <summary>The nodes that are known to have the key.</summary>
    [Id(4)] public string[] Holders { get; init; } = [];

    /// <summary>Whether a running server is known to lack it.</summary>
    [Id(5)] public bool SeesOtherKey { get; init; }
}

/// <summary>The keys of the cluster, and what becomes of an offered one.</summary>
/// <param name="Verdict">What becomes of the offered key.</param>
/// <param name="Fingerprint">Fingerprint of the key in force; empty for none.</param>
/// <param name="Former">The keys before it, newest first, each encrypted with a later one.</param>
[GenerateSerializer, Immutable, Alias("Bayou.KeyRing")]
public sealed record KeyRing([property: Id(0)] KeyVerdict Verdict, [property: Id(1)] byte[] Fingerprint, [property: Id(2)] byte[][] Former)
{
    /// <summary>Why a key that fits is refused; null for one that does not fit.</summary>
    [Id(3)] public string? Obstacle { get; init; }
}

public enum KeyVerdict
{
    Refused,

    /// <summary>The server may serve, and stores messages as before for now.</summary>
    Waiting,

    InForce,
}
