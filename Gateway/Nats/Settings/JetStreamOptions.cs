using System.Collections.ObjectModel;
using Bayou.Records.Encryption;

namespace Bayou.Gateway.Settings;

/// <summary>Options of JetStream (<c>jetstream { }</c>). Names, units and defaults are those of nats-server's configuration.</summary>
public sealed record JetStreamOptions
{
    /// <summary>Whether <c>$JS.API</c> is answered (<c>jetstream</c>, <c>-js</c>). Default false.</summary>
    public bool IsEnabled { get; init; }

    /// <summary>Policies by <c>stream.consumer</c>, where either may be <c>*</c> (<c>bayou { consumers { } }</c>). Default none.</summary>
    public IReadOnlyDictionary<string, ConsumerPolicy> ConsumerPolicies { get; init; } = ReadOnlyDictionary<string, ConsumerPolicy>.Empty;

    /// <summary>Directory of the streams (<c>store_dir</c>, <c>-sd</c>); null to use the channels' directory.</summary>
    public string? StoreDirectory { get; init; }

    /// <summary>Bytes that streams with memory storage may take (<c>max_mem</c>); null for no limit.</summary>
    public long? MaxMemoryBytes { get; init; }

    /// <summary>Bytes that all other streams may take (<c>max_file</c>); null for no limit.</summary>
    public long? MaxFileBytes { get; init; }

    /// <summary>Domain that gives the API a second prefix, <c>$JS.domain.API</c>, and is reported to publishers (<c>domain</c>); null for none.</summary>
    public string? Domain { get; init; }

    /// <summary>Key that encrypts the payloads of streams and channels (<c>encryption_key</c>); empty for none.</summary>
    public string EncryptionKey { get; init; } = "";

    /// <summary>A second key with which the files of nats-server may be encrypted (<c>prev_key</c>); empty for none.</summary>
    public string PreviousKey { get; init; } = "";

    /// <summary>Cipher for payload encryption (<c>cipher</c>); null for the default.</summary>
    public CipherKind? EncryptionCipher { get; init; }

    /// <summary>How the tags begin that name the zones of servers, in lower case (<c>unique_tag</c>). Default empty: there are no zones.</summary>
    public string UniqueTag { get; init; } = "";

    /// <summary>Whether even streams that ask for speed are synced before they acknowledge (<c>sync_interval: always</c>). Default false.</summary>
    public bool SyncsAlways { get; init; }

    /// <summary>Whether a request is refused if an unknown field of it has a value (<c>strict</c>). Default true.</summary>
    public bool IsStrict { get; init; } = true;

    /// <summary>
    /// Whether the subjects of acks and flow control name domain and account (<c>feature_flags { js_ack_fc_v2 }</c>). Default null: they do for consumers that
    /// take acks, on a server that has leaves. In a super-cluster they do so even if this is false.
    /// </summary>
    public bool? HasLongAckSubjects { get; init; }

    public JetStreamLimits Limits { get; init; } = new();

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(JetStreamOptions);
}

/// <summary>Limits for what streams and consumers may ask for (<c>jetstream { limits { } }</c>); zero for no limit.</summary>
public sealed record JetStreamLimits
{
    /// <summary>Messages of a consumer that may wait for their acks (<c>max_ack_pending</c>).</summary>
    public int MaxAckPending { get; init; }

    /// <summary>Messages that one pull request may ask for (<c>max_request_batch</c>).</summary>
    public int MaxRequestBatch { get; init; }

    /// <summary>How long ids of messages may be remembered (<c>duplicate_window</c>).</summary>
    public TimeSpan DuplicateWindow { get; init; }

    /// <summary>Consumers of a stream that has no limit of its own or of its account (<c>default_max_consumers</c>).</summary>
    public int DefaultMaxConsumers { get; init; }

    public BatchLimits Batch { get; init; } = new();

    /// <summary>The most replicas that the cluster has servers for. Not a setting; 1 for a standalone server.</summary>
    public int MaxReplicas { get; init; } = 1;

    /// <summary>The only cluster on which streams can be placed. Not a setting; null if it has no name.</summary>
    public string? ClusterName { get; init; }

    /// <summary>Whether streams can be placed in other clusters too. Not a setting.</summary>
    public bool IsInSuperCluster { get; init; }
}

/// <summary>Limits for the atomic and fast batches that are open at one server (<c>jetstream { limits { batch { } } }</c>).</summary>
public sealed record BatchLimits
{
    /// <summary>Messages of an atomic batch (<c>max_msgs</c>). Default 1,000.</summary>
    public int MaxMessages { get; init; } = 1000;

    /// <summary>Bytes that one batch may keep waiting in the server (<c>max_bytes</c>). Default 64 MiB.</summary>
    public int MaxBytes { get; init; } = 64 << 20;

    /// <summary>The same for all batches together (<c>max_bytes_total</c>). Default 0: eight times as many, as far as the process has the memory.</summary>
    public long MaxTotalBytes { get; init; }

    /// <summary>Open batches of each kind for one stream (<c>max_inflight_per_stream</c>). Default 0: 50 atomic and 1,000 fast ones.</summary>
    public int MaxOpenPerStream { get; init; }

    /// <summary>Open batches of each kind for all streams (<c>max_inflight_total</c>). Default 0: 1,000 atomic and 50,000 fast ones.</summary>
    public int MaxOpen { get; init; }

    /// <summary>Time without a message after which a batch is abandoned (<c>timeout</c>). Default 10 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);
}

/// <summary>The order and the dead letters that a durable consumer gets when it is created or updated, unless its metadata say otherwise.</summary>
public sealed record ConsumerPolicy
{
    /// <summary>The key whose messages are delivered one at a time (<c>order_by</c>); null for none.</summary>
    public string? OrderBy { get; init; }

    /// <summary>Most messages that wait behind others of their keys (<c>max_held</c>); null for the default.</summary>
    public int? MaxHeld { get; init; }

    /// <summary>The stream for the messages that are given up (<c>dead_letters</c>); null for none.</summary>
    public string? DeadLetters { get; init; }

    /// <summary>Whether the key of a dead letter waits for it (<c>on_dead_letter</c>). Default false.</summary>
    public bool KeyWaits { get; init; }
}
