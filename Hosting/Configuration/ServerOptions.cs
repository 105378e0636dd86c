using System.Net;
using Bayou.Gateway;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Logging;

namespace Bayou.Hosting.Configuration;

/// <summary>Everything that this process was told: files, appsettings, environment and command line laid over the defaults.</summary>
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

    /// <summary>The database of a SQL store.</summary>
    public SqlOptions Sql { get; init; } = new();

    /// <summary>Where the store is, as the log has it: never with a password.</summary>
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

    /// <summary>
    /// Port for the links between the servers of a cluster (<c>bayou { peer_port }</c>). Default 0: any free one; the routes tell the others.
    /// </summary>
    public int PeerPort { get; init; }

    /// <summary>
    /// Where Orleans' membership and the clients' sessions are kept instead of by the replicas: a connection string of PostgreSQL (<c>bayou { metadata:
    /// postgres, postgres }</c>, or BAYOU_POSTGRES in the environment). Default empty: no database.
    /// </summary>
    public string Postgres { get; init; } = "";

    /// <summary>Whether that is wanted (<c>bayou { metadata: postgres }</c>). Default false.</summary>
    public bool UsesPostgres { get; init; }

    /// <summary>Role of this process (<c>bayou { role }</c>). Default <see cref="ServerRole.Server"/>.</summary>
    public ServerRole Role { get; init; }

    /// <summary>
    /// Port on which a server of a cluster takes calls of gateways (<c>bayou { gateway_port }</c>). Default 0: any free one; the routes tell them.
    /// </summary>
    public int GatewayPort { get; init; }

    /// <summary>
    /// Port on which Orleans' silo takes calls of the other servers (<c>bayou { silo_port }</c>). Default 0: any free one; the membership tells them.
    /// </summary>
    public int SiloPort { get; init; }

    /// <summary>
    /// How often everything on disk is read and checked, at 8 MiB a second, the first time an hour after the start
    /// (<c>bayou { scrub_interval }</c>). Default seven days; 0 for never.
    /// </summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Bytes a second that compaction may read and write (<c>bayou { compaction_rate }</c>). Default 64 MiB.</summary>
    public long CompactionRate { get; init; } = 64 << 20;

    /// <summary>Where metrics are sent.</summary>
    public TelemetryOptions Telemetry { get; init; } = new();

    /// <summary>Port of the monitoring pages over TLS, 0 for any; null for none (<c>https_port</c>).</summary>
    public int? SecureMonitoringPort { get; init; }

    /// <summary>Address of these pages; the client address where none is given (<c>https</c>).</summary>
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
    /// Start although the configuration asks for protection (accounts, users by certificate) that is not available yet
    /// (<c>bayou { allow_unprotected: true }</c>). Default false: such a configuration is refused.
    /// </summary>
    public bool AllowUnprotected { get; init; }

    /// <summary>The name alone: there are secrets among the rest.</summary>
    public override string ToString() => nameof(ServerOptions);
}
