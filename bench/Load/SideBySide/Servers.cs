using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Bayou.Load.Nats;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.SideBySide;

/// <summary>One server or a cluster with JetStream, of any program that reads nats-server's configuration, in a temporary folder.</summary>
public sealed partial class Servers : IDisposable
{
    private const int Terminate = 15;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly HttpClient _http = new();
    private readonly string _folder;
    private readonly (int Client, int Monitoring, int Route)[] _ports;
    private readonly Process?[] _processes;
    private readonly string _program;
    private readonly bool _areRegions;

    private Servers(MeasuredProgram program, int count, string settings, bool areRegions, string? parent = null)
    {
        _areRegions = areRegions;
        _folder = Directory.CreateDirectory(Path.Combine(parent ?? Path.GetTempPath(), $"bayou-load-{UniqueName.Token()}")).FullName;
        (_program, _processes) = (program.Path, new Process?[count]);
        _ports = [.. FindPorts(3 * count).Chunk(3).Select(static ports => (ports[0], ports[1], ports[2]))];
        var sync = program.AlwaysSyncs ? ", sync_interval: always" : "";
        var routes = string.Join(", ", _ports.Select(static ports => $"\"nats://127.0.0.1:{ports.Route}\""));
        var regions = string.Join(", ", _ports.Select(static (ports, server) => $"{{ name: r{server}, url: \"nats://127.0.0.1:{ports.Route}\" }}"));
        foreach (var (server, ports) in _ports.Index())
        {
            var others = areRegions ? $"gateway {{ name: r{server}, listen: \"127.0.0.1:{ports.Route}\", gateways: [{regions}] }}"
                : count > 1 ? $"cluster {{ name: load, listen: \"127.0.0.1:{ports.Route}\", routes: [{routes}] }}"
                : "";
            File.WriteAllText(PathOf(server, "conf"), $$"""
                server_name: s{{server}}
                listen: "127.0.0.1:{{ports.Client}}"
                http: "127.0.0.1:{{ports.Monitoring}}"
                log_file: "{{PathOf(server, "log")}}"
                {{(areRegions ? "" : $"jetstream {{ store_dir: \"{PathOf(server, "data")}\"{sync} }}")}}
                {{others}}
                {{settings}}
                """);
        }
    }

    public int Count => _ports.Length;

    public IReadOnlyList<ServerUrl> Urls => [.. _ports.Select(static ports => new ServerUrl("127.0.0.1", ports.Client, User: null, Password: null))];

    public ServerUrl Url => Urls[0];

    public ServerProcesses Processes => new([.. _processes.OfType<Process>().Select(static process => process.Id)]);

    public RunContext Context => new(Url, Processes, new ProgressLine(true)) { Others = _areRegions ? [Urls[^1]] : [] };

    /// <summary>Starts the servers, and waits until all are healthy. Their folder is in <paramref name="parent"/>, or in that for temporary files.</summary>
    public static Servers Start(MeasuredProgram program, int count = 1, string settings = "", string? parent = null) =>
        Start(new Servers(program, count, settings, areRegions: false, parent));

    /// <summary>Starts a super-cluster of two single servers without JetStream, and waits until each has its line to the other.</summary>
    public static Servers StartRegions(MeasuredProgram program) => Start(new Servers(program, count: 2, settings: "", areRegions: true));

    private static Servers Start(Servers servers)
    {
        try
        {
            servers.BeginAll();
            servers.AwaitHealth();
            return servers;
        }
        catch
        {
            servers.Dispose();
            throw;
        }
    }

    public void Begin(int server) =>
        _processes[server] = Process.Start(
            new ProcessStartInfo(_program, ["-c", PathOf(server, "conf")]) { WorkingDirectory = Directory.CreateDirectory(PathOf(server, "home")).FullName });

    public void BeginAll()
    {
        for (var server = 0; server < _processes.Length; server++)
        {
            Begin(server);
        }
    }

    /// <summary>Kills a server, and starts it again without its data.</summary>
    public void Replace(int server)
    {
        Kill(server);
        Directory.Delete(PathOf(server, "data"), recursive: true);
        Begin(server);
    }

    /// <summary>Stops all servers in order.</summary>
    public void StopAll() => Stop([.. Enumerable.Range(0, Count)]);

    /// <summary>Stops servers in order.</summary>
    public void Stop(params int[] servers)
    {
        var running = servers.Select(server => _processes[server]).OfType<Process>().ToList();
        running.ForEach(static process => _ = Signal(process.Id, Terminate));
        running.ForEach(static process => process.WaitForExit(Limit));
        Array.ForEach(servers, Kill);
    }

    public ServerProcesses ProcessOf(int server) => new(_processes[server] is { } process ? [process.Id] : []);

    public MessageFiles FilesOf(int server) => new(PathOf(server, "data"));

    public void AwaitHealth() => Until("healthy", () => Enumerable.Range(0, Count).All(IsHealthy));

    public bool IsListening(int server) => Read(server, "varz") is not null;

    public bool IsHealthy(int server) => Read(server, "healthz") is not null
        && (!_areRegions || Read(server, "gatewayz")?["outbound_gateways"] is JsonObject { Count: > 0 });

    /// <summary>The messages that a server has got since its start.</summary>
    public long CountReceived(int server) => (long?)Read(server, "varz")?["in_msgs"] ?? 0;

    /// <summary>The messages in all replicas of a server.</summary>
    public long CountMessages(int server) => (long?)Read(server, "jsz")?["messages"] ?? 0;

    /// <summary>The bytes of these messages.</summary>
    public long CountBytes(int server) => (long?)Read(server, "jsz")?["bytes"] ?? 0;

    public void Until(string what, Func<bool> isSo)
    {
        for (var begun = Stopwatch.GetTimestamp(); !isSo(); Thread.Sleep(20))
        {
            if (Stopwatch.GetElapsedTime(begun) > Limit || Array.Exists(_processes, static process => process is { HasExited: true }))
            {
                var log = File.Exists(PathOf(0, "log")) ? string.Join('\n', File.ReadLines(PathOf(0, "log")).TakeLast(5)) : "";
                throw new LoadException($"{_program} has ended, or is not {what} after {Limit.TotalMinutes} minutes.\n{log}");
            }
        }
    }

    public void Dispose()
    {
        KillAll();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static List<int> FindPorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        listeners.ForEach(static listener => listener.Start());
        var ports = listeners.ConvertAll(static listener => ((IPEndPoint)listener.LocalEndpoint).Port);
        listeners.ForEach(static listener => listener.Dispose());
        return ports;
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Signal(int process, int signal);

    private string PathOf(int server, string kind) => Path.Combine(_folder, $"s{server}.{kind}");

    private void KillAll()
    {
        for (var server = 0; server < _processes.Length; server++)
        {
            Kill(server);
        }
    }

    private void Kill(int server)
    {
        using var process = _processes[server];
        _processes[server] = null;
        process?.Kill();
        process?.WaitForExit();
    }

    /// <summary>A monitoring page; null while the server does not listen, or answers with an error.</summary>
    private JsonNode? Read(int server, string page)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{_ports[server].Monitoring}/{page}");
            using var response = _http.Send(request);
            return response.IsSuccessStatusCode ? JsonNode.Parse(response.Content.ReadAsStream()) : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
