using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Settings;
using Bayou.TestKit;

namespace Bayou.Conformance.SuperClusters;

/// <summary>A server of another cluster whose lines a test writes and reads itself.</summary>
public sealed class FarServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePort.Find());
    private readonly List<RawClient> _lines = [];

    public FarServer(string cluster)
    {
        Cluster = cluster;
        _listener.Start();
    }

    public string Cluster { get; }

    /// <summary>More properties of its INFO, each with a comma in front.</summary>
    public string More { get; init; } = ""","gateway_nrp":true,"gateway_iom":true""";

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public RemoteClusterOptions Entry => new() { Name = Cluster, Urls = [new RouteUrl("127.0.0.1", Port)] };

    public bool IsDialed => _listener.Pending();

    public string Info => $$"""INFO {"server_id":"FAR","server_name":"{{Cluster}}0","headers":true,"proto":3,"gateway":"{{Cluster}}"{{More}}}""" + "\r\n";

    /// <summary>Takes the line over which Bayou sends messages, and announces interest on it.</summary>
    public async Task<RawClient> AcceptAsync(string interest = "", TimeSpan distance = default)
    {
        var line = await GreetAsync();
        await line.ReadUntilAsync("PING\r\n");
        await Task.Delay(distance);
        await line.RoundTripAsync(interest + "PONG\r\n");
        return line;
    }

    public async Task<RawClient> GreetAsync()
    {
        var line = Keep(await RawClient.AcceptAsync(_listener));
        await line.SendAsync(Info);
        return line;
    }

    /// <summary>Opens the line over which Bayou gets messages, without reading its answer.</summary>
    public async Task<RawClient> DialAsync(int port, string login = "")
    {
        var line = Keep(await RawClient.ConnectAsync(port));
        await line.SendAsync($"CONNECT {{\"gateway\":\"{Cluster}\"{login}}}\r\n{Info}");
        return line;
    }

    public void Dispose()
    {
        _listener.Dispose();
        _lines.ForEach(static line => line.Dispose());
    }

    private RawClient Keep(RawClient line)
    {
        _lines.Add(line);
        return line;
    }
}
