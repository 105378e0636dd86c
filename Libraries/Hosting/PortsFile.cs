using System.Net;
using System.Text.Json.Nodes;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Network;

namespace Bayou.Hosting;

/// <summary>
/// The file <c>PROGRAM_ID.ports</c>, as nats-server writes it. It tells a program that started the server on free ports which ports were chosen.
/// </summary>
internal static class PortsFile
{
    /// <summary>The name of this process' file.</summary>
    public static string PathIn(string directory) => Path.Combine(directory, $"{Path.GetFileName(Environment.ProcessPath)}_{Environment.ProcessId}.ports");

    /// <summary>Whether two names of directories lead to the same file.</summary>
    public static bool AreSame(string directory, string? other) => other is not null && Path.GetFullPath(PathIn(directory)) == Path.GetFullPath(PathIn(other));

    public static void Write(string directory, GatewayEndpoints endpoints, GatewayOptions options, INetwork network) =>
        File.WriteAllText(PathIn(directory), Describe(endpoints, options, network));

    /// <summary>Throws if the file could not be written. It tries another name, since programs wait for the file to appear.</summary>
    public static void RequireWritable(string directory) => File.Create(PathIn(directory) + ".trial", bufferSize: 1, FileOptions.DeleteOnClose).Dispose();

    /// <summary>Deletes the file, unless its directory has gone.</summary>
    public static void Delete(string directory)
    {
        if (Directory.Exists(directory))
        {
            File.Delete(PathIn(directory));
        }
    }

    /// <summary>Every address under which each listener is reached.</summary>
    public static string Describe(GatewayEndpoints endpoints, GatewayOptions options, INetwork network)
    {
        var clients = options is { Tls: not null, AllowNonTls: false } ? "tls" : "nats";
        (string Name, string Scheme, IPEndPoint? Endpoint)[] listeners =
        [
            ("nats", clients, options.Uplink.IsUsed ? null : endpoints.Client),
            ("monitoring", options.IsMonitoringEncrypted ? "https" : "http", endpoints.Monitoring),
            ("leafnodes", options.Leaves.Tls is null ? "nats" : "tls", endpoints.Leaves),
            ("gateway", options.SuperCluster.Tls is null ? "nats" : "tls", endpoints.SuperCluster),
            ("cluster", options.Cluster?.Tls is null ? "nats" : "tls", endpoints.Cluster),
            ("websocket", options.WebSocket.Tls is null ? "ws" : "wss", endpoints.WebSocket),
            ("mqtt", options.Mqtt.Tls is null ? "mqtt" : "mqtts", endpoints.Mqtt),
        ];
        var file = new JsonObject();
        foreach (var (name, scheme, endpoint) in listeners.Where(static one => one.Endpoint is not null))
        {
            file[name] = new JsonArray([.. AddressesOf(endpoint!, network).Select(address => JsonValue.Create($"{scheme}://{address}"))]);
        }

        return file.ToJsonString();
    }

    private static IEnumerable<IPEndPoint> AddressesOf(IPEndPoint endpoint, INetwork network) =>
        !endpoint.Address.Equals(IPAddress.Any) && !endpoint.Address.Equals(IPAddress.IPv6Any) ? [endpoint]
        : network.FindOwnAddresses().Select(address => new IPEndPoint(address, endpoint.Port));
}
