using System.Security.Cryptography;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Records.Retries;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Options of the streaming side of the server: the <c>streaming { }</c> block of a NATS Streaming configuration. Names and defaults are those of
/// nats-streaming-server, but for <see cref="Store"/>, whose default is a file store.
/// </summary>
public sealed record StreamingOptions
{
    /// <summary>The cluster id that clients name when they connect (<c>cluster_id</c>, <c>-cid</c>).</summary>
    public string ClusterId { get; init; } = "test-cluster";

    /// <summary>Prefix of the subject on which clients find the server (<c>discover_prefix</c>).</summary>
    public string DiscoverPrefix { get; init; } = "_STAN.discover";

    /// <summary>Where channels live (<c>store</c>, <c>-st</c>).</summary>
    public StoreKind Store { get; init; } = StoreKind.File;

    /// <summary>Directory of the file store (<c>dir</c>, <c>-dir</c>), relative to the working directory.</summary>
    public string Directory { get; init; } = "bayou-data";

    /// <summary>
    /// Servers of this group share a data directory: one serves, the others stand by (<c>ft_group</c>). Default empty: the server has its directory for itself.
    /// </summary>
    public string FaultToleranceGroup { get; init; } = "";

    /// <summary>Channels that may exist at once; 0 for no limit (<c>max_channels</c>).</summary>
    public int MaxChannels { get; init; } = 100;

    /// <summary>The limits of a channel without an entry of its own in <see cref="ChannelLimits"/>.</summary>
    public ChannelLimits Limits { get; init; } = new();

    /// <summary>Limits by channel name or wildcard (<c>store_limits { channels { } }</c>); a missing value is inherited.</summary>
    public IReadOnlyDictionary<string, ChannelLimitsOverride> ChannelLimits { get; init; } =
        new Dictionary<string, ChannelLimitsOverride>(StringComparer.Ordinal);

    /// <summary>
    /// Serve only the channels that <see cref="ChannelLimits"/> names; other servers of the same cluster id have others (<c>partitioning</c>).
    /// </summary>
    public bool IsPartitioned { get; init; }

    /// <summary>
    /// Channel settings beyond NATS Streaming, by channel name or wildcard (<c>bayou { channels { } }</c>). The narrowest matching entry applies as a whole.
    /// </summary>
    public IReadOnlyDictionary<string, ChannelPolicy> ChannelPolicies { get; init; } = new Dictionary<string, ChannelPolicy>(StringComparer.Ordinal);

    /// <summary>Subjects and channels, with wildcards, whose messages are stored with their sender (<c>bayou { sender_subjects }</c>).</summary>
    public IReadOnlyList<string> SenderSubjects { get; init; } = [];

    /// <summary>Another server whose channels are copied (<c>bayou { mirror { } }</c>). Default null: none.</summary>
    public MirrorOptions? Mirror { get; init; }

    /// <summary>The cluster id of the server that is copied.</summary>
    public string MirroredClusterId => Mirror is { ClusterId.Length: > 0 } ? Mirror.ClusterId : ClusterId;

    /// <summary>
    /// Rule for a client that connects under the id of another one (<c>bayou { duplicate_clients }</c>). Default <see cref="DuplicateClients.Ask"/>.
    /// </summary>
    public DuplicateClients DuplicateClients { get; init; }

    /// <summary>
    /// Whether a client may subscribe to all channels that match a pattern (<c>bayou { wildcard_subscriptions }</c>). Default false: such a name is invalid, as
    /// in NATS Streaming.
    /// </summary>
    public bool WildcardSubscriptions { get; init; }

    /// <summary>Whether payloads must be encrypted (<c>encrypt</c>). Setting a key implies this. Default false.</summary>
    public bool Encrypt { get; init; }

    /// <summary>
    /// Key that payloads are encrypted with before they are stored (<c>encryption_key</c>, or NATS_STREAMING_ENCRYPTION_KEY in the environment); empty for
    /// none. All servers of a cluster have the same one.
    /// </summary>
    public string EncryptionKey { get; init; } = "";

    /// <summary>The key that <see cref="EncryptionKey"/> replaces (<c>prev_key</c>); empty for none, the default.</summary>
    public string PreviousKey { get; init; } = "";

    /// <summary>Cipher for payloads (<c>encryption_cipher</c>). Default AES-256-GCM, where the system has it.</summary>
    public CipherKind EncryptionCipher { get; init; } = AesGcm.IsSupported ? CipherKind.Aes : CipherKind.ChaCha;

    /// <summary>Pause between heartbeats to a client (<c>hb_interval</c>).</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a client may take to answer a heartbeat (<c>hb_timeout</c>).</summary>
    public TimeSpan HeartbeatTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Heartbeats in a row that may fail; one more closes the client (<c>hb_fail_count</c>).</summary>
    public int HeartbeatFailCount { get; init; } = 10;

    /// <summary>Whether a subscription under the name of an active durable replaces it instead of being refused.</summary>
    public bool ReplaceDurable { get; init; }

    /// <summary>
    /// How long a client's request may wait for the cluster before it fails (<c>bayou { request_timeout }</c>). Longer than a failover, a session takeover and
    /// a lease. A starting server holds requests for the same time. Default ten seconds.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The times of calls between servers, and of their retries (<c>bayou { calls { } }</c>).</summary>
    public CallTimes Calls { get; init; } = CallTimes.Default;

    /// <summary>
    /// Bytes that clients may send to the streaming side before it can serve them, all together; more is refused (<c>bayou { start_buffer }</c>). Default 64
    /// MiB.
    /// </summary>
    public long StartBufferBytes { get; init; } = 64 << 20;

    /// <summary>
    /// How long a server may be without a majority of its cluster before its streaming side withdraws (<c>bayou { majority_timeout }</c>), counted in tenths of
    /// a second. Default two seconds, as long as a publish waits for a majority.
    /// </summary>
    public TimeSpan MajorityTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Bytes of one read for a backup. Smaller reads would mostly be call overhead; larger ones would hold up other calls between two silos. No setting names
    /// it; a simulation shrinks it with the segments.
    /// </summary>
    public int BackupReadBytes { get; init; } = 1 << 20;

    /// <summary>Log the streaming server's decisions (<c>-SD</c>).</summary>
    public bool Debug { get; init; }

    /// <summary>Log the streaming server's messages (<c>-SV</c>).</summary>
    public bool Trace { get; init; }

    /// <summary>Creates the payload cipher; null without a key. Deliberately takes a moment.</summary>
    public PayloadCipher? CreateCipher() => EncryptionKey.Length > 0 ? new PayloadCipher(EncryptionKey, EncryptionCipher, PreviousKey) : null;

    /// <summary>Only the type's name, since the options contain secrets.</summary>
    public override string ToString() => nameof(StreamingOptions);
}

/// <summary>Rules for a client that connects under the id of another one.</summary>
public enum DuplicateClients
{
    /// <summary>The old client is probed: it stays if it answers, and is replaced if not, as in NATS Streaming.</summary>
    Ask,

    /// <summary>The new client replaces the old one, which finds out with its next ping or publish.</summary>
    Replace,
}

/// <summary>Where messages, subscriptions and sessions are kept.</summary>
public enum StoreKind
{
    /// <summary>On disk; acknowledged means fsynced.</summary>
    File,

    /// <summary>In this process's memory; a restart forgets everything.</summary>
    Memory,

    /// <summary>In tables of a database; acknowledged means committed there.</summary>
    Sql,
}

/// <summary>Another streaming server, or cluster, whose channels are copied (<c>bayou { mirror { } }</c>).</summary>
public sealed record MirrorOptions
{
    /// <summary>
    /// The other server's addresses, as <c>nats://[user:password@]host:port</c> or <c>tls://</c>, tried in turn until one answers (<c>servers</c>).
    /// </summary>
    public IReadOnlyList<Uri> Servers { get; init; } = [];

    /// <summary>The other server's cluster id (<c>cluster_id</c>). Default empty: the same as this server's.</summary>
    public string ClusterId { get; init; } = "";

    /// <summary>Names and patterns of the channels that are copied (<c>channels</c>). Default all.</summary>
    public IReadOnlyList<string> Channels { get; init; } = [ChannelPattern.All];

    /// <summary>
    /// The other server's monitoring address, such as <c>http://host:8222</c> (<c>monitoring</c>). Default null; then only channels that are named without a
    /// wildcard can be found.
    /// </summary>
    public Uri? Monitoring { get; init; }

    /// <summary>Whether the streams of JetStream are copied (<c>jetstream</c>). Default false.</summary>
    public bool CopiesStreams { get; init; }

    /// <summary>
    /// The accounts whose streams are copied, each with a login at the other server (<c>accounts</c>). Default empty: the global account, with the login in
    /// <see cref="Servers"/>.
    /// </summary>
    public IReadOnlyDictionary<string, MirrorLogin> Accounts { get; init; } = new Dictionary<string, MirrorLogin>(StringComparer.Ordinal);

    /// <summary>File with the roots of the other server's certificate, for streams (<c>ca_file</c>); null for those that the system trusts.</summary>
    public string? CaFile { get; init; }

    /// <summary>Whether channels of NATS Streaming are copied: beside streams only if there is a way to find them.</summary>
    public bool CopiesChannels => !CopiesStreams || Monitoring is not null || Channels is not [ChannelPattern.All];

    /// <summary>
    /// Whether a channel is to be copied. Another Bayou also lists streams (<c>*ORDERS</c>) and channels of accounts (<c>A/name</c>), to which no streaming
    /// client can subscribe under these names.
    /// </summary>
    public bool Includes(string channel) => !channel.AsSpan().ContainsAny('*', '/') && Channels.Any(pattern => Wildcards.Covers(pattern, channel));

    /// <summary>Only the type's name, since the options contain secrets.</summary>
    public override string ToString() => nameof(MirrorOptions);
}

/// <summary>The login of one account at the server whose streams are copied. Null for what is not given.</summary>
public sealed record MirrorLogin
{
    public string? User { get; init; }

    public string? Password { get; init; }

    public string? Token { get; init; }

    /// <summary>File with a JWT and its key (<c>credentials</c>).</summary>
    public string? CredentialsFile { get; init; }

    /// <summary>File with the private key of a user (<c>nkey_seed_file</c>).</summary>
    public string? KeySeedFile { get; init; }

    /// <summary>File with a client certificate (<c>cert_file</c>).</summary>
    public string? CertificateFile { get; init; }

    /// <summary>File with the key of that certificate (<c>key_file</c>).</summary>
    public string? KeyFile { get; init; }

    /// <summary>Only the type's name, since the login contains secrets.</summary>
    public override string ToString() => nameof(MirrorLogin);
}
