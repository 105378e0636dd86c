using Bayou.Gateway.Accounts;
using static Bayou.Gateway.JetStream.ApiErrors;

namespace Bayou.Gateway.JetStream;

/// <summary>Rules that the limits of an account, and of the server, add for streams, in the order and the words of nats-server.</summary>
internal static class StorageRules
{
    /// <param name="config">The stream as it is to be.</param>
    /// <param name="limits">Limits of the account for it; null where it may have no such stream.</param>
    /// <param name="others">The other streams of the account.</param>
    public static ApiError? Check(StreamConfig config, StorageLimits? limits, IEnumerable<StreamConfig> others)
    {
        if (limits is null)
        {
            return NoLimits;
        }

        var isMemory = config.Storage == StorageType.Memory;
        var (max, maxOfStream) = isMemory ? (limits.MaxMemoryBytes, limits.MaxMemoryStreamBytes) : (limits.MaxFileBytes, limits.MaxFileStreamBytes);
        return config switch
        {
            { MaxBytes: <= 0 } when limits.NeedsMaxBytes => StreamMaxBytesRequired,
            _ when config.MaxBytes > maxOfStream => StreamMaxStreamBytesExceeded,
            _ when config.MaxConsumers > limits.MaxConsumers => MaximumConsumersLimit,
            _ when max is { } bytes && ReservedBy(config, limits, others) + Math.Max(1, config.MaxBytes) > bytes =>
                isMemory ? MemoryResourcesExceeded : StorageResourcesExceeded,
            _ => null,
        };
    }

    /// <summary>
    /// Whether there is room for a stream beside those of all accounts, as far as streams say how large they may get. In a cluster that depends on where
    /// they are, so only one that fits nowhere is refused.
    /// </summary>
    public static ApiError? CheckServer(StreamConfig config, JetStreamOptions server, IEnumerable<StreamConfig> others, bool isCluster)
    {
        var isMemory = config.Storage == StorageType.Memory;
        if ((isMemory ? server.MaxMemoryBytes : server.MaxFileBytes) is not { } room)
        {
            return null;
        }

        var reserved = isCluster ? 0 : others.Where(other => other.Storage == config.Storage).Aggregate(
            Int128.Zero, static (sum, other) => sum + Math.Max(0, other.MaxBytes));
        return reserved + Math.Max(1, config.MaxBytes) <= room ? null
            : isCluster ? ClusterNoPeers
            : isMemory ? MemoryResourcesExceeded
            : StorageResourcesExceeded;
    }

    /// <summary>Bytes that the other streams of the same kind may take.</summary>
    private static Int128 ReservedBy(StreamConfig config, StorageLimits limits, IEnumerable<StreamConfig> others) => others
        .Where(other => other.Storage == config.Storage && other.MaxBytes > 0 && (limits.Replicas == 0 || other.Replicas == config.Replicas))
        .Aggregate(Int128.Zero, (sum, other) => sum + ((Int128)other.MaxBytes * (limits.Replicas == 0 ? other.Replicas : 1)));
}
