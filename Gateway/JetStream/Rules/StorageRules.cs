using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>Checks a stream against the limits of its account and of the server, in the order and the words of nats-server.</summary>
internal static class StorageRules
{
    /// <param name="config">The requested configuration.</param>
    /// <param name="limits">The account's limits for the stream; null if the account may have no such stream.</param>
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
    /// Checks that the server has room for a stream beside the streams of all accounts, going by their size limits. In a cluster that depends on placement, so
    /// the others do not count.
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
            : isCluster ? ClusterNoStorage
            : isMemory ? MemoryResourcesExceeded
            : StorageResourcesExceeded;
    }

    /// <summary>Adds up limits without overflow, since each may be the largest number.</summary>
    public static long Sum(IEnumerable<long> limits) => long.CreateSaturating(limits.Aggregate(Int128.Zero, static (sum, limit) => sum + limit));

    /// <summary>Bytes reserved by the other streams of the same storage type and tier.</summary>
    private static Int128 ReservedBy(StreamConfig config, StorageLimits limits, IEnumerable<StreamConfig> others) => others
        .Where(other => other.Storage == config.Storage && other.MaxBytes > 0 && (limits.Replicas == 0 || other.Replicas == config.Replicas))
        .Aggregate(Int128.Zero, (sum, other) => sum + ((Int128)other.MaxBytes * (limits.Replicas == 0 ? other.Replicas : 1)));
}
