using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>The servers of one test, of Bayou and of nats-server, each with JetStream and a configuration of its own, and their clients.</summary>
internal sealed class ConfiguredServers : IAsyncDisposable
{
    public const string BayouServer = "bayou";
    public const string NatsServer = "nats-server";

    private readonly TemporaryDirectory _directory = new();
    private readonly List<IAsyncDisposable> _owned = [];

    /// <summary>The program that BAYOU_NATS_SERVER names, or Debian's, or the first one of the path.</summary>
    private static string? NatsProgram { get; } = Environment.GetEnvironmentVariable("BAYOU_NATS_SERVER") is { Length: > 0 } named ? named
        : File.Exists("/usr/sbin/nats-server") ? "/usr/sbin/nats-server"
        : Programs.Find(NatsServer);

    /// <summary>Waits for a state of which nothing tells a client.</summary>
    public static async Task<T> UntilAsync<T>(Func<Task<T>> read, Func<T, bool> isReached)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            var state = await read();
            if (isReached(state))
            {
                return state;
            }

            Assert.False(timeout.IsCancellationRequested, $"Still: {state}");
            await Task.Delay(50, TestContext.Current.CancellationToken);
        }
    }

    /// <summary>Waits until a stream exists, and its description meets a condition.</summary>
    public static Task<JsonElement> UntilAsync(StreamClient client, string stream, Func<JsonElement, bool> isReached) => UntilAsync(
        async () => JsonElement.Parse((await client.Connection.RequestAsync($"$JS.API.STREAM.INFO.{stream}", [])).Payload),
        info => !info.TryGetProperty("error", out _) && isReached(info));

    public static ulong StateOf(JsonElement info, string field) => info.GetProperty("state").GetProperty(field).GetUInt64();

    /// <summary>Starts a server. <paramref name="jetStream"/> has more keys for that block.</summary>
    public async Task<ServerProcess> StartAsync(string kind, string configuration, string jetStream = "")
    {
        Assert.SkipWhen(kind == NatsServer && NatsProgram is null, "nats-server is not installed.");
        var folder = Directory.CreateDirectory(_directory.File(Guid.NewGuid().ToString("N"))).FullName;
        var launch = new ServerLaunch { Directory = folder, ConfigurationFile = Path.Combine(folder, "server.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: "127.0.0.1:{{launch.Port}}"
            http: "127.0.0.1:{{launch.MonitoringPort}}"
            jetstream { store_dir: "{{folder}}/store", {{jetStream}} }
            {{configuration}}
            """);
        return Own(await ServerProcess.StartAsync(kind == NatsServer ? launch with { Program = NatsProgram!, IsStreaming = false } : launch));
    }

    public async Task<ServerProcess> RestartAsync(ServerProcess server) => Own(await server.StartAgainAsync());

    public async Task<StreamClient> ConnectAsync(ServerProcess server, string? user = null) =>
        Own(new StreamClient(await NatsConnection.ConnectAsync(server.Port, user: user)));

    public T Own<T>(T one)
        where T : IAsyncDisposable
    {
        lock (_owned)
        {
            _owned.Add(one);
        }

        return one;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var one in Enumerable.Reverse(_owned))
        {
            await one.DisposeAsync();
        }

        _directory.Dispose();
    }
}
