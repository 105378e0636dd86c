using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>Bytes that the limits leave for a stream that is restored or copied; <see cref="long.MaxValue"/> for no limit.</summary>
/// <param name="OnServer">What is left of the server's limit.</param>
/// <param name="InAccount">What is left of the account's limit, for each replica.</param>
internal readonly record struct RestoreQuota(long OnServer, long InAccount)
{
    /// <summary>Allowance for descriptions and frames, so that the backup of a full account can still be restored.</summary>
    private const long OverheadBytes = 1024 * 1024;

    /// <summary>Bytes that the messages may count.</summary>
    public long ForMessages => Math.Min(OnServer, InAccount);

    /// <summary>Bytes of the file in which the backup waits until it is complete.</summary>
    public long ForUpload => Math.Min(OnServer, long.CreateSaturating((Int128)InAccount + (InAccount / 8) + OverheadBytes));

    /// <summary>The error for a backup that does not fit, which names the narrower limit.</summary>
    public ApiError ErrorOf(StreamConfig config) => InAccount <= OnServer ? ApiErrors.AccountResourcesExceeded
        : config.Storage == StorageType.Memory ? ApiErrors.MemoryResourcesExceeded
        : ApiErrors.StorageResourcesExceeded;

    /// <summary>The room that is left beside other restores, which have taken so many bytes.</summary>
    public RestoreQuota Without(long bytes) => new(Less(OnServer, bytes), Less(InAccount, bytes));

    /// <summary>The room for a stream. In a cluster its servers are not known yet, so their limit counts whole.</summary>
    public static async Task<RestoreQuota> FindAsync(StreamRequests streams, StreamConfig config)
    {
        var (account, serverLimit) = (streams.Account, streams.ServerLimitOf(config.Storage));
        var serverBytes = serverLimit is null || account.ServerCount > 1 || config.Storage == StorageType.Memory ? 0 : await account.SumAllAsync();
        var limits = account.FindLimits(config.Replicas);
        return Of(config, serverLimit, serverBytes, limits, limits is null ? [] : await account.SumAsync());
    }

    /// <param name="config">The stream.</param>
    /// <param name="serverLimit">The server's limit for such streams; null for none.</param>
    /// <param name="serverBytes">Bytes that the server stores.</param>
    /// <param name="limits">The account's limits for the stream; null for none.</param>
    /// <param name="usages">What the account stores.</param>
    public static RestoreQuota Of(StreamConfig config, long? serverLimit, long serverBytes, StorageLimits? limits, IEnumerable<AccountUsage> usages)
    {
        var quota = limits?.ToQuota(config.Storage == StorageType.Memory) ?? new();
        return new(Less(serverLimit ?? long.MaxValue, serverBytes), quota.RoomBeside(usages, config.Replicas, static usage => usage.Bytes));
    }

    private static long Less(long room, long bytes) => room == long.MaxValue ? room : Math.Max(0, room - bytes);
}
