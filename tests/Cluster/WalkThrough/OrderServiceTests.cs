using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.WalkThrough;

/// <summary>The programs and commands of the manual's order service, on three servers that are killed, restarted and restored.</summary>
public sealed class OrderServiceTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(Sources.Folder, "../../docs/programs/order-service.md"));
    private static readonly string[] Steps = ["placed", "paid", "shipped"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public void Page_has_the_program_that_is_tested()
    {
        var source = File.ReadAllText(Path.Combine(Sources.Folder, "WalkThrough/OrderService.cs"));
        var body = source.Split("args)\n    {\n")[1].Split("\n    }\n")[0].Split('\n').Select(static line => line.Length > 0 ? line[8..] : line);
        Assert.Equal($"{source.Split("namespace ")[0]}{string.Join('\n', body)}\n", CodeOf("csharp"));
    }

    [Theory]
    [InlineData("js")]
    [InlineData("csharp")]
    [Trait("Stage", "long")]
    public async Task Poisoned_order_holds_up_no_other_and_is_repaired(string language)
    {
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with { More = "jetstream: enabled" });
        var servers = string.Join(',', cluster.Nodes.Select(static node => node.Endpoint));
        var (output, done) = (Channel.CreateUnbounded<string>(), new List<string>());
        ServerProcess bayou = null!;

        await RunAsync(language, [servers, "EUR"], output.Writer, async () =>
        {
            await ReadUntilAsync(5);
            await using var nats = await ServerCluster.ConnectAsync(cluster.Nodes);
            var leader = cluster[(await nats.AskJetStreamAsync("STREAM.INFO.ORDERS")).GetProperty("cluster").GetProperty("leader").GetString()!];
            await leader.KillAsync();
            bayou = cluster.Running.First().Process;
            await ReadUntilAsync(58);
            await bayou.WaitForPageAsync("/bayou/dead_letters?stream=ORDERS&consumer=shop", static page => page.GetProperty("messages").GetArrayLength() == 1);
        });

        Assert.Matches("(?s)Key 7 waits for message 20, which was given up.*\n7 +20 ", await bayou.AdministerAsync(CommandOf("show")));
        Assert.Matches("(?s)orders.7.paid.*Deliveries: 3.*Reason: max_deliver.*CHF", await bayou.AdministerAsync(CommandOf("dead-letters")));
        await bayou.WaitForPageAsync("/bayou/summary", static page => page.GetProperty("stuck_consumers").GetInt32() == 1);
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri(bayou.Monitoring, "/metrics/jetstream"), Cancellation);
        Assert.Matches("jetstream_consumer_blocked_key_seconds{.*key=\"7\",stream_seq=\"20\"}", metrics);
        Assert.Matches("jetstream_consumer_num_blocked_keys{.*} 1\n", metrics);
        Assert.Matches("jetstream_consumer_num_held{.*} 1\n", metrics);
        Assert.Matches("jetstream_consumer_num_unstored_dead_letters{.*} 0\n", metrics);

        await RunAsync(language, [servers, "EUR", "CHF"], output.Writer, async () =>
        {
            Assert.StartsWith("Sent 1 dead letter again", await bayou.AdministerAsync(CommandOf("resend")), StringComparison.Ordinal);
            await ReadUntilAsync(60);
            await bayou.WaitForPageAsync(
                "/bayou/stream?stream=ORDERS", static page => page.GetProperty("info").GetProperty("state").GetProperty("messages").GetInt32() == 0);
        });

        Assert.Contains("has no dead letters", await bayou.AdministerAsync(CommandOf("dead-letters")), StringComparison.Ordinal);
        Assert.All(done.GroupBy(static line => line.Split('.')[1]), static order => Assert.Matches(
            "^(placed done)+(paid done)+(shipped done)+$", string.Concat(order.Select(static line => line.Split('.')[2]))));

        async Task ReadUntilAsync(int count)
        {
            while (done.Distinct().Count() < count)
            {
                var line = await output.Reader.ReadAsync(Cancellation).AsTask().WaitAsync(Timeouts.Long, Cancellation);
                Assert.Matches(@"^orders\.(\d+\.\w+ done|7\.paid failed: CHF)$", line);
                done.AddRange(line.EndsWith("done", StringComparison.Ordinal) ? [line] : []);
            }
        }
    }

    /// <summary>
    /// A server stops only when the acks so far are in the log. The program does not wait for its acks to be confirmed, so one that is on its way to a stopping
    /// server may be lost, and its step would rightly come again.
    /// </summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Steps_are_done_once_and_in_order_through_full_letters_restarts_a_restore_and_a_resend()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with { More = "jetstream: enabled" });
        var servers = string.Join(',', cluster.Nodes.Select(static node => node.Endpoint));
        var (output, done, orders) = (Channel.CreateUnbounded<string>(), new List<string>(), 20);

        await RunAsync("csharp", [servers, "EUR"], output.Writer, async () =>
        {
            await FinishAsync(left: 2);
            await WaitForLettersAsync(stored: 1, unstored: 0);
            await LimitLettersAsync(""" "max_msgs":1,"discard":"new" """);
            await OrderAsync("CHF");
            await FinishAsync(left: 4);
            await WaitForLettersAsync(stored: 1, unstored: 1);
            foreach (var node in cluster.Nodes)
            {
                Assert.Equal(0, await node.StopAsync());
                await OrderAsync("EUR", "EUR", "EUR", "EUR", "EUR");
                await FinishAsync(left: 4);
                await cluster.RestoreAsync();
            }
        });

        await AnyServer().AdministerAsync($"backup {directory.File("backup")}");
        await ReplaceDataAsync(cluster, directory.File("backup"));
        await WaitForLettersAsync(stored: 1, unstored: 1);
        await LimitLettersAsync(""" "max_msgs":-1,"discard":"old" """);
        await WaitForLettersAsync(stored: 2, unstored: 0);

        await RunAsync("csharp", [servers, "EUR", "CHF"], output.Writer, async () =>
        {
            Assert.StartsWith("Sent 2 dead letters again", await AnyServer().AdministerAsync(CommandOf("resend")), StringComparison.Ordinal);
            await FinishAsync(left: 0);
            await WaitForMessagesAsync("DEAD", 0);
        });

        Assert.False(output.Reader.TryRead(out var more), more);
        Assert.All(Enumerable.Range(1, orders), order => Assert.Equal(
            Steps.Select(step => $"orders.{order}.{step} done"), done.Where(line => line.StartsWith($"orders.{order}.", StringComparison.Ordinal))));

        ServerProcess AnyServer() => cluster.Running.First().Process;

        async Task OrderAsync(params string[] currencies)
        {
            await using var nats = await ServerCluster.ConnectAsync(cluster.Running);
            foreach (var currency in currencies)
            {
                orders++;
                foreach (var step in Steps)
                {
                    var payload = Encoding.UTF8.GetBytes($$"""{"currency":"{{(step == "paid" ? currency : "EUR")}}"}""");
                    Assert.DoesNotContain("error", (await nats.RequestAsync($"orders.{orders}.{step}", payload)).Text, StringComparison.Ordinal);
                }
            }
        }

        // Waits until all steps are done and acknowledged but so many, which belong to the orders in CHF.
        async Task FinishAsync(int left)
        {
            while (done.Distinct(StringComparer.Ordinal).Count() < (orders * Steps.Length) - left)
            {
                var line = await output.Reader.ReadAsync(Cancellation).AsTask().WaitAsync(Timeouts.Long, Cancellation);
                Assert.Matches(@"^orders\.(\d+\.\w+ done|(7|21)\.paid failed: CHF)$", line);
                done.AddRange(line.EndsWith("done", StringComparison.Ordinal) ? [line] : []);
            }

            await WaitForMessagesAsync("ORDERS", left);
        }

        Task WaitForMessagesAsync(string stream, int count) => AnyServer().WaitForPageAsync(
            $"/bayou/stream?stream={stream}", page => page.GetProperty("info").GetProperty("state").GetProperty("messages").GetInt32() == count);

        async Task WaitForLettersAsync(int stored, int unstored)
        {
            await WaitForMessagesAsync("DEAD", stored);
            await AnyServer().WaitForPageAsync("/bayou/consumer?stream=ORDERS&consumer=shop", page => CountUnstored(page) == unstored);
        }

        async Task LimitLettersAsync(string limits)
        {
            await using var nats = await ServerCluster.ConnectAsync(cluster.Running);
            var config = JsonNode.Parse((await nats.AskJetStreamAsync("STREAM.INFO.DEAD")).GetProperty("config").GetRawText())!;
            foreach (var (name, value) in JsonNode.Parse($"{{{limits}}}")!.AsObject())
            {
                config[name] = value!.DeepClone();
            }

            await nats.AskJetStreamAsync("STREAM.UPDATE.DEAD", config.ToJsonString());
        }
    }

    private static int CountUnstored(JsonElement page) => page.GetProperty("info").GetProperty("dead_letters").GetProperty("num_unstored").GetInt32();

    /// <summary>Restores a cluster as the manual says: into the first server, from which the others copy.</summary>
    private static async Task ReplaceDataAsync(ServerCluster cluster, string backup)
    {
        foreach (var node in cluster.Nodes)
        {
            await node.KillAsync();
            Directory.Delete(node.DataDirectory, recursive: true);
        }

        var file = cluster.Nodes[0].ConfigurationFile;
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", backup, "-c", file], Path.GetDirectoryName(file));
        await cluster.RestoreAsync();
    }

    private static string CodeOf(string language) => Page.Split($"```{language}\n")[1].Split("```")[0];

    private static string CommandOf(string verb) =>
        Regex.Match(Page, $@"(?m)^\$ bayou (?<words>consumer {verb} .*)$", RegexOptions.ExplicitCapture, Timeouts.Long).Groups["words"].Value;

    /// <summary>Runs the program for as long as some work takes.</summary>
    private static async Task RunAsync(string language, string[] arguments, ChannelWriter<string> output, Func<Task> meanwhile)
    {
        if (language == "csharp")
        {
            var work = Task.Run(meanwhile, Cancellation);
            await new OrderService(new(line => output.TryWrite(line), Task.WhenAny(work))).RunAsync(arguments);
            await work;
            return;
        }

        using var node = Process.Start(new ProcessStartInfo("node", ["--input-type=module", "-e", CodeOf("js"), "orders.mjs", .. arguments])
        {
            WorkingDirectory = NodePackages.Folder,
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        node.OutputDataReceived += Take;
        node.ErrorDataReceived += Take;
        node.BeginOutputReadLine();
        node.BeginErrorReadLine();
        try
        {
            await meanwhile();
        }
        finally
        {
            node.Kill();
            await node.WaitForExitAsync(Cancellation);
        }

        void Take(object sender, DataReceivedEventArgs line) => _ = line.Data is not null && output.TryWrite(line.Data);
    }
}
