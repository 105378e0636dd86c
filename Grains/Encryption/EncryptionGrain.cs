using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Encryption;

/// <summary>
/// Keeps the fingerprint of the key with the rest of the metadata, and decides when a new key comes into force. The key before it is then kept here, encrypted
/// with the new one, so that no configuration needs it any more.
/// </summary>
[GrainType("encryption")]
public sealed class EncryptionGrain(
    [PersistentState(EncryptionGrain.StateName, MetadataGrainStorage.ProviderName)] IPersistentState<EncryptionState> state, ReplicaHost host,
    PayloadCipher? cipher = null) : Grain, IEncryptionGrain
{
    /// <summary>The name of the state in its storage.</summary>
    internal const string StateName = "encryption";

    public async Task<bool> AcceptsAsync(ReadOnlyMemory<byte> fingerprint)
    {
        var known = state.State;
        if (known.Fingerprint.Length > 0 || fingerprint.IsEmpty)
        {
            return fingerprint.Span.SequenceEqual(known.Fingerprint) && known.Former is null;
        }

        if (known.Awaited is not null || !IsOwn(fingerprint))
        {
            return false;
        }

        await SaveAsync(new EncryptionState { Fingerprint = fingerprint.ToArray() });
        return true;
    }

    public async Task<KeyRing> OfferAsync(KeyOffer offer)
    {
        var known = state.State;
        if (known.Fingerprint.SequenceEqual(offer.Fingerprint))
        {
            return Answer(KeyVerdict.InForce);
        }

        if (known.Fingerprint.Length > 0 && !known.Fingerprint.SequenceEqual(offer.PreviousFingerprint))
        {
            return Answer(KeyVerdict.Refused);
        }

        if (offer.IsOfGateway)
        {
            return Answer(KeyVerdict.Waiting);
        }

        if (await host.RequireLevelAsync(FormatLevels.KeyChanges) is { } obstacle)
        {
            return Answer(KeyVerdict.Refused) with { Obstacle = $"The encryption key cannot change now: {obstacle}" };
        }

        // Where no server was ever seen running without the key, all were stopped for the change, and those still to come have it or are refused.
        var isAwaited = known.Awaited?.SequenceEqual(offer.Fingerprint) == true;
        var servers = host.Services.Peers.Current.Silos.Values;
        if (offer.SeesOtherKey || !IsOwn(offer.Fingerprint) || (isAwaited && servers.Length > 1 && !servers.All(silo => offer.Holders.Contains(silo.Name))))
        {
            if (!isAwaited)
            {
                await SaveAsync(new() { Fingerprint = known.Fingerprint, Former = known.Former, Awaited = offer.Fingerprint });
            }

            return Answer(KeyVerdict.Waiting);
        }

        await SaveAsync(new() { Fingerprint = offer.Fingerprint, Former = known.Fingerprint.Length == 0 ? null : [offer.Previous, .. known.Former ?? []] });
        return Answer(KeyVerdict.InForce);
    }

    private bool IsOwn(ReadOnlyMemory<byte> fingerprint) => cipher?.Fingerprint.Span.SequenceEqual(fingerprint.Span) == true;

    private KeyRing Answer(KeyVerdict verdict) => new(verdict, state.State.Fingerprint, state.State.Former ?? []);

    private async Task SaveAsync(EncryptionState next)
    {
        try
        {
            state.State = next;
            await state.WriteStateAsync();
        }
        catch
        {
            // What is in memory may not be stored.
            DeactivateOnIdle();
            throw;
        }
    }
}

/// <summary>The keys of the cluster.</summary>
[GenerateSerializer, Alias("Bayou.EncryptionState")]
public sealed class EncryptionState
{
    /// <summary>The key's fingerprint; empty as long as nothing has been encrypted.</summary>
    [Id(0)] public byte[] Fingerprint { get; set; } = [];

    /// <summary>The keys before it, newest first, each encrypted with a later one; null for none.</summary>
    [Id(1)] public byte[][]? Former { get; set; }

    /// <summary>Fingerprint of a key that some servers have, and that waits for the others; null for none.</summary>
    [Id(2)] public byte[]? Awaited { get; set; }
}
