using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Settings;

/// <summary>Limits for what an account stores (<c>jetstream { }</c> of an account). Null, the default of each, means no limit.</summary>
public sealed record StorageLimits
{
    /// <summary>The number of replicas of the streams that these limits apply to, if the account has tiered limits; 0 for all streams.</summary>
    public int Replicas { get; init; }

    /// <summary>
    /// Bytes of the streams with memory storage (<c>max_mem</c>). They are on disk too, so without this limit they count against <see cref="MaxFileBytes"/>.
    /// </summary>
    public long? MaxMemoryBytes { get; init; }

    /// <summary>
    /// Bytes of all other streams, and of channels (<c>max_file</c>). If it is 0, so that the account may only have streams with memory storage, its channels
    /// count against <see cref="MaxMemoryBytes"/>.
    /// </summary>
    public long? MaxFileBytes { get; init; }

    /// <summary>Streams, and channels of NATS Streaming (<c>max_streams</c>).</summary>
    public int? MaxStreams { get; init; }

    /// <summary>Consumers per stream or channel (<c>max_consumers</c>).</summary>
    public int? MaxConsumers { get; init; }

    /// <summary>Messages of a consumer that may wait for their acks (<c>max_ack_pending</c>).</summary>
    public int? MaxAckPending { get; init; }

    /// <summary>Largest <c>max_bytes</c> of a stream with memory storage (<c>mem_max_stream_bytes</c>).</summary>
    public long? MaxMemoryStreamBytes { get; init; }

    /// <summary>Largest <c>max_bytes</c> of any other stream (<c>disk_max_stream_bytes</c>).</summary>
    public long? MaxFileStreamBytes { get; init; }

    /// <summary>Whether each stream needs <c>max_bytes</c> (<c>max_bytes_required</c>). Default false.</summary>
    public bool NeedsMaxBytes { get; init; }

    /// <summary>The limits for a stream with memory storage, or for any other stream or channel.</summary>
    public StorageQuota ToQuota(bool isInMemory) => new()
    {
        MaxBytes = MaxFileBytes == 0 ? MaxMemoryBytes : isInMemory ? MaxMemoryBytes ?? MaxFileBytes : MaxFileBytes,
        IsOfMemory = MaxFileBytes == 0 || MaxMemoryBytes is null ? null : isInMemory,
        MaxStreamBytes = isInMemory ? MaxMemoryStreamBytes : MaxFileStreamBytes,
        MaxChannels = MaxStreams,
        MaxConsumers = MaxConsumers,
        IsOfTier = Replicas > 0,
    };
}
