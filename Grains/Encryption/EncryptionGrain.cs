using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;

namespace Bayou.Grains.Encryption;

/// <summary>Keeps the fingerprint of the key with the rest of the metadata.</summary>
[GrainType("encryption")]
public sealed class EncryptionGrain([PersistentState(EncryptionGrain.StateName, MetadataGrainStorage.ProviderName)] IPersistentState<EncryptionState> state)
    : Grain, IEncryptionGrain
{
    /// <summary>The name of the state in its storage.</summary>
    internal const string StateName = "encryption";

    public async Task<bool> AcceptsAsync(ReadOnlyMemory<byte> fingerprint)
    {
        var known = state.State.Fingerprint;
        if (known.Length > 0)
        {
            return fingerprint.Span.SequenceEqual(known);
        }

        if (!fingerprint.IsEmpty)
        {
            state.State.Fingerprint = fingerprint.ToArray();
            await state.WriteStateAsync();
        }

        return true;
    }
}

/// <summary>Fingerprint of the cluster's key.</summary>
[GenerateSerializer, Alias("Bayou.EncryptionState")]
public sealed class EncryptionState
{
    /// <summary>The key's fingerprint; empty as long as nothing has been encrypted.</summary>
    [Id(0)] public byte[] Fingerprint { get; set; } = [];
}
