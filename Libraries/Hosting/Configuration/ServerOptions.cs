using System.Net;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Logging;

namespace Bayou.Hosting.Configuration;

/// <summary>All options of this process: the defaults, overridden by files, appsettings, environment and command line.</summary>
internal sealed record ServerOptions
{
    /// <summary>The NATS side.</summary>
    public GatewayOptions Gateway { get; init; } = new();

    /// <summary>How the server joins others, if it does.</summary>
    public ClusterOptions Cluster { get; init; } = new();

    /// <summary>Port for other servers, 0 for any; null for a server that is alone.</summary>
    public int? ClusterPort { get; init; }

    /// <summary>The streaming side.</summary>
    public StreamingOptions Streaming { get; init; } = new();

    /// <summary>Whether clients of NATS Streaming are served. Default true; <c>streaming: false</c> turns it off.</summary>
    public bool ServesStreaming { get; init; } = true;

    /// <summary>The database of a SQL store.</summary>
    public SqlOptions Sql { get; init; } = new();

    /// <summary>The location of the store for the log, never with a password.</summary>
    internal string StoreLocation => Streaming.Store switch
    {
        StoreKind.Memory => "memory",
        StoreKind.Sql => Sql.Location,
        _ => Path.GetFullPath(Streaming.Directory),
    };

    /// <summary>This server's part in a cluster of streaming servers; null for a server alone (<c>streaming { cluster { } }</c>).</summary>
    public PeerOptions? Peers { get; init; }

    /// <summary>Replicas of a new channel, as far as there are servers (<c>bayou { replicas }</c>): 1, 3 or 5. Default 3.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>Port for the links between the servers of a cluster (<c>bayou { peer_port }</c>). Default 0: the port of the routes.</summary>
    public int PeerPort { get; init; }

    /// <summary>
    /// Connection string of the PostgreSQL database that keeps Orleans' membership and the clients' sessions instead of the replicas (<c>bayou { metadata:
    /// postgres, postgres }</c>, or BAYOU_POSTGRES in the environment). Default empty: no database.
    /// </summary>
    public string Postgres { get; init; } = "";

    /// <summary>Whether membership and sessions are kept in PostgreSQL (<c>bayou { metadata: postgres }</c>). Default false.</summary>
    public bool UsesPostgres { get; init; }

    /// <summary>Role of this process (<c>bayou { role }</c>). Default <see cref="ServerRole.Server"/>.</summary>
    public ServerRole Role { get; init; }

    /// <summary>Port on which a server of a cluster takes calls of gateways (<c>bayou { gateway_port }</c>). Default 0: the port of the routes.</summary>
    public int GatewayPort { get; init; }

    /// <summary>Port on which Orleans' silo takes calls of the other servers (<c>bayou { silo_port }</c>). Default 0: the port of the routes.</summary>
    public int SiloPort { get; init; }

    /// <summary>
    /// How often everything on disk is read and checked, at 8 MiB a second, the first time an hour after the start
    /// (<c>bayou { scrub_interval }</c>). Default seven days; 0 for never.
    /// </summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Bytes a second that compaction and indexing may read and write (<c>bayou { compaction_rate }</c>). Default 64 MiB.</summary>
    public long CompactionRate { get; init; } = 64 << 20;

    /// <summary>Bytes of one channel in one sync from which they are written only once (<c>bayou { write_once }</c>). Default 128 KiB; 0 for never.</summary>
    public long WriteOnceBytes { get; init; } = 128 << 10;

    /// <summary>Whether streams that did not ask for compression get it where it pays (<c>bayou { compress_streams }</c>). Default true.</summary>
    public bool CompressesStreams { get; init; } = true;

    /// <summary>Where metrics are sent.</summary>
    public TelemetryOptions Telemetry { get; init; } = new();

    public TakeoverOptions Takeover { get; init; } = new();

    /// <summary>Port of the monitoring pages over TLS, 0 for any; null for none (<c>https_port</c>).</summary>
    public int? SecureMonitoringPort { get; init; }

    /// <summary>Address of the monitoring pages over TLS; the client address if none is given (<c>https</c>).</summary>
    public IPAddress? SecureMonitoringHost { get; init; }

    /// <summary>
    /// Whether administration over NATS is ruled out: users in the default system account are an error (<c>no_system_account</c>). Default false.
    /// </summary>
    public bool HasNoSystemAccount { get; init; }

    /// <summary>Options of the log.</summary>
    public LoggingOptions Logging { get; init; } = new();

    /// <summary>File that receives the process id; null for none (<c>pidfile</c>, <c>-P</c>).</summary>
    public string? PidFile { get; init; }

    /// <summary>Directory that receives a file with the addresses of all listeners; null for none (<c>ports_file_dir</c>).</summary>
    public string? PortsFileDirectory { get; init; }

    /// <summary>The configuration file of the NATS side, as named on the command line; null for none.</summary>
    public string? ConfigFile { get; init; }

    /// <summary>The configuration file of the streaming side; the same as <see cref="ConfigFile"/> where one serves both.</summary>
    public string? StreamingConfigFile { get; init; }

    /// <summary>
    /// Start although the configuration asks for protection that is not available yet (<c>bayou { allow_unprotected: true }</c>). Default false: such a
    /// configuration is refused.
    /// </summary>
    public bool AllowUnprotected { get; init; }

    /// <summary>Returns only the type's name, since the options contain secrets.</summary>
    public override string ToString() => nameof(ServerOptions);
}

/// <summary>This server's part in a cluster that keeps channels: the <c>streaming { cluster { } }</c> block of NATS Streaming, or what routes imply.</summary>
internal sealed record PeerOptions
{
    /// <summary>
    /// The name by which its peers know this server (<c>node_id</c>). It must not change while the data directory exists; the default is the directory's
    /// identity.
    /// </summary>
    public string NodeId { get; init; } = string.Empty;

    /// <summary>The names of the servers that form the cluster together with this one (<c>peers</c>).</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>Forms a cluster alone, which others join later (<c>bootstrap</c>). Default false.</summary>
    public bool Bootstrap { get; init; }

    /// <summary>
    /// The routes form the cluster, as with nats-server's <c>cluster</c> and <c>jetstream</c>. Then <see cref="NodeId"/> is the server's name, and may change.
    /// </summary>
    public bool ByRoutes { get; init; }

    /// <summary>These options, with the data directory's identity as the node id if none is set.</summary>
    public PeerOptions For(Guid directory) => NodeId.Length > 0 ? this : this with { NodeId = directory.ToString("N") };
}

/// <summary>A store in a database (<c>streaming { store: sql, sql { } }</c>).</summary>
internal sealed record SqlOptions
{
    /// <summary>The kind of database (<c>driver</c>): <c>postgres</c>, the default and the only one.</summary>
    public string Driver { get; init; } = "postgres";

    /// <summary>
    /// Address of the database (<c>source</c>): <c>host=db user=stan dbname=stan</c>, <c>postgres://stan@db/stan</c> or a connection string of Npgsql. The
    /// environment variable BAYOU_POSTGRES overrides it. Default empty, with which a SQL store is refused.
    /// </summary>
    public string Source { get; init; } = "";

    /// <summary>The database and its host for messages, without anything that may be secret.</summary>
    public string Location { get; init; } = "";

    /// <summary>Connections at a time (<c>max_open_conns</c>). Default 0: 100. One writes; the others read for subscribers who are behind.</summary>
    public int MaxConnections { get; init; }

    /// <summary>Returns only the type's name, since the options contain secrets.</summary>
    public override string ToString() => nameof(SqlOptions);
}

/// <summary>Where metrics are sent (<c>bayou { telemetry { } }</c>). The standard variables <c>OTEL_*</c> override these options.</summary>
internal sealed record TelemetryOptions
{
    /// <summary>URL of a collector that takes OTLP, such as <c>http://host:4317</c> (<c>otlp</c>). Default null: nothing is sent.</summary>
    public Uri? Otlp { get; init; }

    /// <summary>Protocol for the collector: <c>grpc</c> or <c>http/protobuf</c> (<c>protocol</c>). Default <c>grpc</c>.</summary>
    public string Protocol { get; init; } = "grpc";

    /// <summary>How often metrics are sent (<c>interval</c>). Default 15 s.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(15);
}

/// <summary>Roles of a process in its cluster.</summary>
internal enum ServerRole
{
    /// <summary>The process serves clients and keeps channels.</summary>
    Server,

    /// <summary>The process serves clients and stores nothing; it asks the servers to which it has routes.</summary>
    Gateway,
}

/// <summary>How the first start takes over the files of nats-server (<c>bayou { takeover { } }</c>).</summary>
internal sealed record TakeoverOptions
{
    /// <summary>Whether what can be read of damaged files is taken over (<c>skip_damaged</c>).</summary>
    public bool SkipsDamaged { get; init; }

    /// <summary>Names or ids of the servers that a cluster does not wait for (<c>without</c>).</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    /// <summary>Names or ids of servers that are of other regions (<c>elsewhere</c>).</summary>
    public IReadOnlyList<string> Elsewhere { get; init; } = [];

    /// <summary>Whether this server's directory has the note of a takeover. Not a setting.</summary>
    public bool IsDone { get; init; }

    /// <summary>The cluster that has the streams of this server's files, as that note says; empty for none. Not a setting.</summary>
    public Guid Awaited { get; init; }
}
