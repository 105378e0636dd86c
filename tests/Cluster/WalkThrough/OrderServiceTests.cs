using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.WalkThrough;

/// <summary>The programs and commands of the manual's order service, on three servers of which the stream's leader is killed.</summary>
public sealed class OrderServiceTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(Sources.Folder, "../../docs/programs/order-service.md"));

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
