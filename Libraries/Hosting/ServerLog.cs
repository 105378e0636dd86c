using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>Log lines of the server as a whole. Scripts look for some of these texts.</summary>
internal static partial class ServerLog
{
    [LoggerMessage(5001, LogLevel.Information, "Streaming Server is ready")]
    public static partial void StreamingReady(ILogger logger);

    [LoggerMessage(5002, LogLevel.Information, "Recovered {Sessions} clients and {Subscriptions} subscriptions on {Channels} channels")]
    public static partial void Recovered(ILogger logger, int sessions, int subscriptions, int channels);

    [LoggerMessage(5003, LogLevel.Information, "Starting bayou version {Version}")]
    public static partial void Starting(ILogger logger, string version);

    [LoggerMessage(5090, LogLevel.Information, "Using configuration file: {Path}")]
    public static partial void ConfigurationFile(ILogger logger, string path);

    [LoggerMessage(5091, LogLevel.Information, "Using data directory: {Path}")]
    public static partial void DataDirectory(ILogger logger, string path);

    [LoggerMessage(5095, LogLevel.Information, "JetStream is {State}. This server has {Streams} streams with {Messages} messages")]
    public static partial void StreamsFound(ILogger logger, string state, int streams, long messages);

    [LoggerMessage(5096, LogLevel.Debug, "The streams of this server were not counted: {Reason}")]
    public static partial void StreamsNotCounted(ILogger logger, string reason);

    [LoggerMessage(5004, LogLevel.Information, "Listening for client connections on {Address}")]
    public static partial void ListeningForClients(ILogger logger, System.Net.IPEndPoint address);

    [LoggerMessage(5005, LogLevel.Information, "Starting {Scheme} monitor on {Address}")]
    public static partial void ListeningForMonitoring(ILogger logger, string scheme, System.Net.IPEndPoint address);

    [LoggerMessage(5040, LogLevel.Information, "Listening for websocket clients on {Scheme}://{Address}")]
    public static partial void ListeningForWebSockets(ILogger logger, string scheme, System.Net.IPEndPoint address);

    [LoggerMessage(5083, LogLevel.Information, "Listening for MQTT clients on {Scheme}://{Address}")]
    public static partial void ListeningForMqtt(ILogger logger, string scheme, System.Net.IPEndPoint address);

    [LoggerMessage(5029, LogLevel.Information, "The dashboard is on {Scheme}://{Address}/, and Orleans' on {Scheme}://{Address}/dashboard/")]
    public static partial void ListeningForDashboard(ILogger logger, string scheme, System.Net.IPEndPoint address);

    [LoggerMessage(5006, LogLevel.Information, "Server is ready")]
    public static partial void ServerReady(ILogger logger);

    [LoggerMessage(5007, LogLevel.Warning, "{Warning}")]
    public static partial void ConfigurationWarning(ILogger logger, string warning);

    [LoggerMessage(5008, LogLevel.Critical, "{Reason}")]
    public static partial void StartFailed(ILogger logger, string reason);

    [LoggerMessage(5024, LogLevel.Warning, "Server {Peer} belongs to another JetStream cluster, and this one has no streams: restarting to join it")]
    public static partial void JoinsOtherCluster(ILogger logger, string peer);

    [LoggerMessage(5009, LogLevel.Information, "Store is {Store} in {Location}, cluster id {ClusterId}")]
    public static partial void StoreOpened(ILogger logger, string store, string location, string clusterId);

    [LoggerMessage(5098, LogLevel.Information, "No store yet: {Location} is made when there is something to store, cluster id {ClusterId}")]
    public static partial void StoreDeferred(ILogger logger, string location, string clusterId);

    [LoggerMessage(5013, LogLevel.Information, "  Cluster:  {Name}")]
    public static partial void ClusterName(ILogger logger, string name);

    [LoggerMessage(5014, LogLevel.Information, "  Name:     {Name}")]
    public static partial void ServerName(ILogger logger, string name);

    [LoggerMessage(5015, LogLevel.Information, "  ID:       {Id}")]
    public static partial void ServerId(ILogger logger, string id);

    /// <summary>Logs why a running server has to exit.</summary>
    [LoggerMessage(5016, LogLevel.Critical, "{Reason}")]
    public static partial void CannotRun(ILogger logger, string reason);

    [LoggerMessage(5019, LogLevel.Information, "Server was removed from its cluster and stops; with an empty data directory it can join again")]
    public static partial void Removed(ILogger logger);

    [LoggerMessage(EventId = 5021, Message = "Unobserved exception in a background task")]
    public static partial void Unobserved(ILogger logger, LogLevel level, Exception exception);

    [LoggerMessage(5022, LogLevel.Warning, "Cluster has no majority (quorum lost): {Absent}. Nothing can be stored, and requests get no responders")]
    public static partial void MajorityLost(ILogger logger, string absent);

    [LoggerMessage(5023, LogLevel.Information, "Cluster has a majority again: streaming clients are served")]
    public static partial void MajorityFound(ILogger logger);

    [LoggerMessage(5030, LogLevel.Warning, "Cluster unreachable from this gateway: streaming requests get no responders until a server answers")]
    public static partial void SilosLost(ILogger logger);

    [LoggerMessage(5031, LogLevel.Information, "Cluster reachable again: streaming clients are served")]
    public static partial void SilosFound(ILogger logger);

    [LoggerMessage(5039, LogLevel.Warning, "Waiting for servers of cluster id {ClusterId} that have its data: {Known}; {Trouble}")]
    public static partial void WaitsForSilos(ILogger logger, string clusterId, string known, string trouble);

    [LoggerMessage(5032, LogLevel.Information, "Standby of group {Group} for the channels in {Location}")]
    public static partial void StandsBy(ILogger logger, string group, string location);

    [LoggerMessage(5033, LogLevel.Warning, "PostgreSQL unreachable: {Reason}. Publishes and deliveries go on; new clients of NATS Streaming are refused")]
    public static partial void DatabaseLost(ILogger logger, string reason);

    [LoggerMessage(5035, LogLevel.Warning, "{Note}")]
    public static partial void StoreNote(ILogger logger, string note);

    [LoggerMessage(5034, LogLevel.Information, "PostgreSQL reachable again")]
    public static partial void DatabaseFound(ILogger logger);

    /// <summary>One change that came with a reload.</summary>
    [LoggerMessage(5025, LogLevel.Information, "Reloaded: {Change}")]
    public static partial void Reloaded(ILogger logger, string change);

    [LoggerMessage(5048, LogLevel.Warning, "Reload changes {Setting}: the server restarts, and its clients reconnect")]
    public static partial void Restarting(ILogger logger, string setting);

    [LoggerMessage(5026, LogLevel.Information, "Reloaded server configuration")]
    public static partial void ConfigurationReloaded(ILogger logger);

    [LoggerMessage(5027, LogLevel.Error, "Failed to reload server configuration: {Reason}")]
    public static partial void ReloadFailed(ILogger logger, string reason);

    [LoggerMessage(5010, LogLevel.Information, "Shutting down")]
    public static partial void ShuttingDown(ILogger logger);

    [LoggerMessage(5041, LogLevel.Warning, "A part of the server did not stop in order; acknowledged messages are safe")]
    public static partial void StopFailed(ILogger logger, Exception exception);
}
