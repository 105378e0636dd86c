using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Backups;

/// <summary>Generations of a cluster in S3, which are taken under load while servers are killed.</summary>
[Trait("Stage", "long")]
public sealed class GenerationTests(ITestOutputHelper output)
{
    private const int Generations = 20;
    private const int MaxTries = 5;
    private const string Place = "s3://backups/cluster";

    /// <summary>The payload that is published to each restored server.</summary>
    private const string News = "new";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_of_twenty_generations_is_restored_with_all_that_was_acknowledged_before_it()
    {
        await using var s3 = await S3Server.StartAsync();
        using var directory = new TemporaryDirectory();
        var (load, saved) = await SaveUnderLoadAsync(s3, directory);
        Assert.All([saved[^1].Jobs, saved[^1].Orders, saved[^1].Values, saved[^1].Readings], static sent => Assert.True(sent.Length > Generations));

        var listed = (await Programs.RunAsync([.. s3.Bayou, "backup", "--verify", Place])).Split('\n');
        foreach (var generation in saved)
        {
            Assert.Contains(listed, line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var name, _, _, "good"] && name == generation.Name);
            await RestoreAndCompareAsync(s3, directory, generation, load);
        }
    }

    private static string MqttOn(int port) => $"mqtt {{ listen: \"127.0.0.1:{port}\" }}";

    private static async Task KillSoonAsync(ClusterNode node)
    {
        await Task.Delay(Random.Shared.Next(2000), Cancellation);
        await node.KillAsync();
    }

    /// <summary>The payloads of a stream, in order.</summary>
    private static async Task<List<string>> ReadAsync(NatsConnection nats, string stream, string subjects = ">")
    {
        var (payloads, next) = (new List<string>(), 1L);
        while (true)
        {
            var request = Encoding.UTF8.GetBytes($$"""{"seq":{{next}},"next_by_subj":"{{subjects}}"}""");
            var answer = JsonElement.Parse((await nats.RequestAsync($"$JS.API.STREAM.MSG.GET.{stream}", request)).Payload);
            if (!answer.TryGetProperty("message", out var message))
            {
                Assert.Equal("no message found", answer.GetProperty("error").GetProperty("description").GetString());
                return payloads;
            }

            payloads.Add(Encoding.UTF8.GetString(message.GetProperty("data").GetBytesFromBase64()));
            next = message.GetProperty("seq").GetInt64() + 1;
        }
    }

    /// <summary>A letter is stored before its job goes, so one that moves between these two reads is found too.</summary>
    private static async Task CompareJobsAsync(NatsConnection nats, SavedGeneration generation) =>
        Assert.Empty(generation.Jobs.Except([.. await ReadAsync(nats, "JOBS"), .. await ReadAsync(nats, "DEAD")], StringComparer.Ordinal));

    /// <summary>The source goes on where it was: it passes over no order, new or old, and takes none twice.</summary>
    private static async Task CompareOrdersAsync(NatsConnection nats, SavedGeneration generation)
    {
        await nats.RequestAsync("ORDERS", Encoding.UTF8.GetBytes(News));
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (await ReadAsync(nats, "ORDERS") is [_, ..])
        {
            await Task.Delay(100, timeout.Token);
        }

        var all = await ReadAsync(nats, "ALL");
        Assert.Empty(generation.Orders.Append(News).Except(all, StringComparer.Ordinal));
        Assert.Distinct(all, StringComparer.Ordinal);
    }

    private static async Task CompareValuesAsync(NatsConnection nats, SavedGeneration generation, BackupLoad load)
    {
        foreach (var key in generation.Values.Select(NumberOf).GroupBy(BackupLoad.KeyOf, StringComparer.Ordinal))
        {
            // A value that got no acknowledgement may have been stored after later ones.
            var value = Assert.Single(await ReadAsync(nats, "KV_state", key.Key));
            Assert.True(NumberOf(value) >= key.Max() || !load.Values.Contains(value, StringComparer.Ordinal), $"{key.Key} is {value}, after {key.Max()}.");
        }

        static int NumberOf(string payload) => int.Parse(payload, CultureInfo.InvariantCulture);
    }

    private static async Task CompareSessionAsync(int port, string id, IEnumerable<string> owed)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        var (received, news) = (new List<string>(), $"{News} for {id}");
        using var device = new MqttDevice(received.Add);
        Assert.True(await device.ConnectAsync(port, id, timeout.Token), $"The session of {id} is gone.");
        await device.PublishAsync(news, timeout.Token);
        while (!received.Contains(news))
        {
            await device.ReceiveAsync(timeout.Token);
        }

        Assert.Empty(owed.Except(received, StringComparer.Ordinal));
    }

    private async Task<(BackupLoad Load, List<SavedGeneration> Saved)> SaveUnderLoadAsync(S3Server s3, TemporaryDirectory directory)
    {
        var mqttPorts = new List<int>();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, node =>
        {
            mqttPorts.Add(FreePort.Find());
            return node with { HasNatsFile = true, Flags = [], More = MqttOn(mqttPorts[^1]) };
        });
        await using var nats = await ServerCluster.ConnectAsync(cluster.Nodes);
        var (load, saved) = (new BackupLoad(nats, mqttPorts), new List<SavedGeneration>());
        await load.SetUpAsync(Cancellation);
        using var end = new CancellationTokenSource();
        var working = load.RunAsync(end.Token);
        try
        {
            for (var round = 0; round < Generations; round++)
            {
                // Of four generations, a server is killed during the first and is down during the second. It may be the one that is asked.
                var killing = round % 4 == 0 ? KillSoonAsync(cluster.Nodes[round / 4 % cluster.Nodes.Count]) : Task.CompletedTask;
                saved.Add(await SaveAsync(s3, cluster, load));
                await killing;
                if (round % 4 == 1)
                {
                    await cluster.RestoreAsync();
                }
            }

            using var http = new HttpClient();
            foreach (var node in cluster.Nodes)
            {
                var metrics = (await http.GetStringAsync(new Uri(node.Process.Monitoring, "/metrics"), Cancellation)).Split('\n');
                output.WriteLine($"{node.Name}: {Assert.Single(metrics, static line => line.StartsWith("bayou_backup_pause_max", StringComparison.Ordinal))}");
            }
        }
        finally
        {
            await end.CancelAsync();
            await working;
        }

        return (load, saved);
    }

    /// <summary>Runs the command until it calls a generation good.</summary>
    private async Task<SavedGeneration> SaveAsync(S3Server s3, ServerCluster cluster, BackupLoad load)
    {
        for (var tries = 1; ; tries++)
        {
            var asked = cluster.Running.Select(static node => node.Endpoint).ToList();
            var before = new SavedGeneration([.. load.Jobs], [.. load.Orders], [.. load.Values], [.. load.Readings]);
            var (exitCode, text) = await Programs.TryAsync(
                [.. s3.Bayou, "backup", "--to", Place, "--keep", $"{Generations * MaxTries}", "--server", $"nats://{asked[Random.Shared.Next(asked.Count)]}"]);
            output.WriteLine($"Exit code {exitCode}: {text.TrimEnd()}");
            if (exitCode == 0)
            {
                return before with { Name = text.Split("Saved generation ")[1].Split('.')[0], Received = [.. load.Received] };
            }

            Assert.True(tries < MaxTries, cluster.Logs);
        }
    }

    private async Task RestoreAndCompareAsync(S3Server s3, TemporaryDirectory directory, SavedGeneration generation, BackupLoad load)
    {
        var (folder, mqttPort) = (Directory.CreateDirectory(directory.File(generation.Name)).FullName, FreePort.Find());
        var launch = new ServerLaunch { Directory = folder, ConfigurationFile = Path.Combine(folder, "bayou.conf") };
        await File.WriteAllTextAsync(
            launch.ConfigurationFile,
            $"server_name: restored\nlisten: 127.0.0.1:{launch.Port}\njetstream {{ store_dir: store }}\n{MqttOn(mqttPort)}\n",
            Cancellation);
        var said = await Programs.RunAsync([.. s3.Bayou, "restore", "--from", Place, "--generation", generation.Name, "-c", launch.ConfigurationFile], folder);
        Assert.Contains("That id is for NATS Streaming", said, StringComparison.Ordinal);
        output.WriteLine($"{generation.Name}: {said.TrimEnd().Split('\n')[^1]}");
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await using var nats = await NatsConnection.ConnectAsync(server.Port);
            await CompareJobsAsync(nats, generation);
            await CompareOrdersAsync(nats, generation);
            await CompareValuesAsync(nats, generation, load);
            await CompareSessionAsync(mqttPort, BackupLoad.BusyDevice, generation.Readings.Except(generation.Received, StringComparer.Ordinal));
            await CompareSessionAsync(mqttPort, BackupLoad.AwayDevice, generation.Readings);

            // Only the backups of earlier versions have positions that must be put back.
            Assert.DoesNotContain("was ahead of", server.Log, StringComparison.Ordinal);
        }

        Directory.Delete(folder, recursive: true);
    }

    /// <summary>A good generation, with the payloads that were acknowledged before its command began.</summary>
    private sealed record SavedGeneration(string[] Jobs, string[] Orders, string[] Values, string[] Readings)
    {
        public string Name { get; init; } = "";

        /// <summary>The readings that the busy device had when the command ended.</summary>
        public string[] Received { get; init; } = [];
    }
}
