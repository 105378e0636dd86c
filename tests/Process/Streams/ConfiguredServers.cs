using System.Text;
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

    /// <summary>Asks until there is an answer without an error. Only for requests that may be repeated.</summary>
    public static async Task<JsonElement> RepeatAsync(StreamClient client, string subject, string body = "")
    {
        return JsonElement.Parse(await UntilAsync(AskAsync, static text => text.Length > 0 && !JsonElement.Parse(text).TryGetProperty("error", out _)));

        async Task<string> AskAsync()
        {
            try
            {
                return (await client.Connection.RequestAsync(subject, Encoding.UTF8.GetBytes(body), TimeSpan.FromSeconds(2))).Text;
            }
            catch (TimeoutException)
            {
                return "";
            }
        }
    }

    public static async Task<int> CountAsync(StreamClient client, string stream) =>
        (int)StateOf(await RepeatAsync(client, $"$JS.API.STREAM.INFO.{stream}"), "messages");

    /// <summary>Waits until the publisher's server knows the earlier subscriptions of the subscriber, and that has the publisher's earlier messages.</summary>
    public static async Task SettleAsync(StreamClient publisher, StreamClient subscriber)
    {
        // Two marks, since a new connection brings the subscriptions that exist in any order.
        for (var round = 0; round < 2; round++)
        {
            var mark = subscriber.Connection.Subscribe("mark." + UniqueName.Next("m"));
            await UntilAsync(
                () =>
                {
                    publisher.Connection.Publish(mark.Subject, []);
                    return Task.FromResult(mark.TakeOrNull());
                },
                static message => message is not null);
            subscriber.Connection.Unsubscribe(mark);
        }
    }

    /// <summary>The texts that have arrived.</summary>
    public static List<string> TakeAll(NatsSubscription subscription)
    {
        List<string> texts = [];
        while (subscription.TakeOrNull() is { } message)
        {
            texts.Add(message.Text);
        }

        return texts;
    }

    /// <summary>The URL of a port for leaves, in quotes.</summary>
    public static string UrlOf(int port) => $"\"nats-leaf://127.0.0.1:{port}\"";

    /// <summary>The names and cluster blocks of some servers. Routes lead to the first three.</summary>
    public static string[] Members(string cluster, int count)
    {
        int[] ports = [.. Enumerable.Range(0, count).Select(static _ => FreePort.Find())];
        var routes = string.Join(", ", ports.Take(3).Select(static port => $"\"nats://127.0.0.1:{port}\""));
        return [.. ports.Select(port => $"server_name: {cluster}{port}\ncluster {{ name: {cluster}, listen: \"127.0.0.1:{port}\", routes: [ {routes} ] }}")];
    }

    /// <summary>Replaces a text in a server's configuration, and reloads it.</summary>
    public static async Task ReloadAsync(ServerProcess server, string before, string after)
    {
        var file = server.Launch.ConfigurationFile!;
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace(before, after, StringComparison.Ordinal));
        var reloaded = server.WaitForNewLogAsync("Reloaded server configuration");
        server.Reload();
        await reloaded;
    }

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
            if (one is ServerProcess server && TestContext.Current.TestState is { Result: TestResult.Failed })
            {
                TestContext.Current.TestOutputHelper?.WriteLine(server.Log);
            }

            await one.DisposeAsync();
        }

        _directory.Dispose();
    }
}
