using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>Limits for what an account stores. Null is no limit.</summary>
public sealed record StorageQuota
{
    /// <summary>Bytes of the account's messages, counting every replica; for a tier, counting one replica.</summary>
    public long? MaxBytes { get; init; }

    /// <summary>The largest <c>max_bytes</c> of a stream.</summary>
    public long? MaxStreamBytes { get; init; }

    /// <summary>Channels of NATS Streaming and streams of JetStream together.</summary>
    public int? MaxChannels { get; init; }

    /// <summary>Subscriptions or consumers per channel or stream.</summary>
    public int? MaxConsumers { get; init; }

    /// <summary>Whether the quota covers only channels with the requested number of replicas (a tier).</summary>
    public bool IsOfTier { get; init; }

    /// <summary>Whether <see cref="MaxBytes"/> covers only streams with memory storage, or only all others; null if it covers both.</summary>
    public bool? IsOfMemory { get; init; }

    /// <summary>Whether a usage counts against <see cref="MaxBytes"/>, for a channel with so many replicas.</summary>
    public bool Covers(AccountUsage usage, int replicas) => (!IsOfTier || usage.Replicas == replicas) && (IsOfMemory ?? usage.IsInMemory) == usage.IsInMemory;

    /// <summary>Bytes that <see cref="MaxBytes"/> leaves for each replica of a new stream; <see cref="long.MaxValue"/> for no limit.</summary>
    /// <param name="usages">The account's current usage.</param>
    /// <param name="replicas">Number of replicas of the new stream.</param>
    /// <param name="taken">Picks the bytes that count: those that are stored, or those that limits reserve.</param>
    public long RoomBeside(IEnumerable<AccountUsage> usages, int replicas, Func<AccountUsage, long> taken)
    {
        if (MaxBytes is not { } max)
        {
            return long.MaxValue;
        }

        var sum = usages.Where(usage => Covers(usage, replicas))
            .Aggregate(Int128.Zero, (before, usage) => before + ((Int128)taken(usage) * (IsOfTier ? 1 : usage.Replicas)));
        return (long)Int128.Clamp(max - sum, 0, long.MaxValue) / (IsOfTier ? 1 : Math.Max(1, replicas));
    }

    /// <summary>Bytes that may still be stored; null for no limit.</summary>
    /// <param name="replicas">Number of replicas of the channel that would store the bytes.</param>
    /// <param name="usages">The account's current usage.</param>
    public long? LeftOf(int replicas, IReadOnlyCollection<AccountUsage> usages)
    {
        if (MaxBytes is not { } max)
        {
            return null;
        }

        List<AccountUsage> counted = [.. usages.Where(usage => Covers(usage, replicas))];

        // If the channels' own limits keep them within the quota, rely on those: a full channel drops its oldest messages instead of refusing new ones.
        return counted.Count > 0 && counted.TrueForAll(static usage => usage.MaxBytes is not null) && Sum(static usage => usage.MaxBytes!.Value) <= max
            ? null
            : (long)Int128.Max(0, max - Sum(static usage => usage.Bytes));

        Int128 Sum(Func<AccountUsage, long> bytes) =>
            counted.Aggregate(Int128.Zero, (sum, usage) => sum + ((Int128)bytes(usage) * (IsOfTier ? 1 : usage.Replicas)));
    }
}

/// <summary>Limits for what accounts store, as this server knows its accounts. Any thread.</summary>
public interface IStorageQuotas
{
    /// <summary>The limits for a channel with the given number of replicas and kind of storage.</summary>
    StorageQuota Find(string account, int replicas, bool isInMemory);
}
