using System.Text;
using System.Text.RegularExpressions;
using Bayou.Gateway.Settings;

namespace Bayou.Conformance.Routes;

/// <summary>
/// A server between a client and a peer, both of which speak raw bytes. The script notes what each of the two receives, in the order of the steps.
/// </summary>
internal sealed partial class RouteScript : IAsyncDisposable
{
    public const string Connect = "CONNECT {\"verbose\":false,\"pedantic\":false,\"headers\":true,\"name\":\"NPEER\",\"cluster\":\"east\"}\r\n";

    public const string Info =
        "INFO {\"server_id\":\"NPEER\",\"server_name\":\"peer\",\"version\":\"2.9.10\",\"proto\":2,\"host\":\"127.0.0.1\",\"port\":9,"
        + "\"headers\":true,\"max_payload\":1048576,\"cluster\":\"east\"}\r\n";

    private readonly TestServer _server;
    private readonly RawClient _client;
    private readonly RawClient _peer;
    private readonly StringBuilder _log = new();

    private RouteScript(TestServer server, RawClient client, RawClient peer)
    {
        _server = server;
        _client = client;
        _peer = peer;
    }

    /// <summary>Plays the steps, each a receiver and the text that it sends.</summary>
    public static async Task<string> PlayAsync(ServerKind kind, IEnumerable<string> steps)
    {
        await using var script = await StartAsync(kind);
        foreach (var step in steps)
        {
            await script.StepAsync(step);
        }

        return script._log.ToString();
    }

    /// <summary>Plays the steps against a running server.</summary>
    public static async Task PlayAsync(TestServer server, IEnumerable<string> steps)
    {
        var script = await AttachAsync(server);
        foreach (var step in steps)
        {
            await script.StepAsync(step);
        }

        script._client.Dispose();
        script._peer.Dispose();
    }

    public static Task<TestServer> StartServerAsync(ServerKind kind, ClusterOptions? cluster = null) =>
        TestServer.StartAsync(kind, new GatewayOptions { Cluster = cluster ?? new ClusterOptions { Name = "east" } });

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _peer.Dispose();
        await _server.DisposeAsync();
    }

    private static async Task<RouteScript> StartAsync(ServerKind kind) => await AttachAsync(await StartServerAsync(kind));

    private static async Task<RouteScript> AttachAsync(TestServer server)
    {
        var client = await server.ConnectAsync();
        await client.RoundTripAsync(RawClient.Quiet);
        var peer = await RawClient.ConnectAsync(server.ClusterPort);
        await peer.RoundTripAsync(Connect + Info);
        return new RouteScript(server, client, peer);
    }

    private async Task StepAsync(string step)
    {
        var colon = step.IndexOf(": ", StringComparison.Ordinal);
        (var sender, var text) = (step[..colon], step[(colon + 2)..]);
        (var first, var second) = sender == "client" ? (_client, _peer) : (_peer, _client);
        var toFirst = await first.RoundTripAsync(text);
        var toSecond = await second.RoundTripAsync();
        _log.Append($"{sender}: {text}");
        _log.Append(Show("to client", sender == "client" ? toFirst : toSecond));
        _log.Append(Show("to peer", sender == "client" ? toSecond : toFirst));
    }

    /// <summary>Received text without what timers send, and what concerns accounts that only one kind of server has.</summary>
    private static string Show(string receiver, string text)
    {
        var shown = OfOtherAccounts().Replace(RawClient.WithBareStatuses(text), "").Replace("PING\r\n", "", StringComparison.Ordinal);
        return shown.Length == 0 ? "" : $"  {receiver}: {shown.Replace("\r\n", "\\r\\n\n", StringComparison.Ordinal)}";
    }

    [GeneratedRegex(@"RS[+-] \$SYS [^\n]*\n|RMSG \$SYS [^\n]*\n[^\n]*\n|INFO [^\n]*\n")]
    private static partial Regex OfOtherAccounts();
}
