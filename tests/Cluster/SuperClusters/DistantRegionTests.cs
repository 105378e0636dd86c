using System.Diagnostics;
using Bayou.ClusterTests.Network;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.ClusterTests.SuperClusters;

/// <summary>Three regions far apart, with clients at work in all of them, while lines are cut and servers and whole regions are killed.</summary>
[Collection(NetworkSwitch.Collection)]
[Trait("Stage", "long")]
public sealed class DistantRegionTests(ITestOutputHelper output)
{
    private static readonly TimeSpan FailoverLimit = TimeSpan.FromSeconds(10);

    /// <summary>The moments of a handover at which a fault comes: some milliseconds after the old home has logged a stage.</summary>
    private static readonly (string Stage, int Delay)[] HandoverMoments = [("held", 0), ("held", 220), ("given", 0), ("open", 0)];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public Task Regions_outlive_each_other() => RunAsync([3, 1, 1], async (regions, clients) =>
    {
        var (east, west, north) = (clients["east"], clients["west"], clients["north"]);
        await using var inEast = await Ledger.BeginAsync(Placed("E", "east") with { NumReplicas = 3 }, west, east, north);
        await using var inWest = await Ledger.BeginAsync(Placed("W", "west") with { Retention = StreamConfigRetention.Workqueue }, north, west, east);
        await using var inNorth = await Ledger.BeginAsync(Placed("N", "north"), north, north, west);
        Ledger[] ledgers = [inEast, inWest, inNorth];
        await using var eastService = await ServeAsync(east, "east");
        await using var westService = await ServeAsync(west, "west");
        await Task.WhenAll(ledgers.Select(static ledger => ledger.GoesOnAsync()));

        // The region that serves north's requests falls silent for it.
        var serving = await FindServiceAsync(north, other: "");
        regions.Cut("north", serving);
        await FailOverAsync(north, serving);
        await CreateInEachAsync(clients, "CUT", DistantRegions.Names);
        await regions.RestoreAsync();
        await Task.WhenAll(ledgers.Select(static ledger => ledger.GoesOnAsync()));

        // The largest region goes as a whole. It serves the queue if its round trip happens to be the shorter one.
        await regions.KillAsync("east");
        await Task.WhenAll(FailOverAsync(north, "east"), CreateInEachAsync(clients, "KILLED", "west", "north"));
        await Task.WhenAll(inWest.GoesOnAsync(), inNorth.GoesOnAsync());

        // Each of the two others is alone.
        regions.Cut("north", "west");
        await CreateInEachAsync(clients, "ALONE", "west", "north");
        await inNorth.GoesOnAsync();

        await regions.RestoreAsync();
        await Task.WhenAll(ledgers.Select(static ledger => ledger.GoesOnAsync()));
        await Task.WhenAll(ledgers.Select(static ledger => ledger.CheckAsync()));
        await east.WaitForHomeAsync("ALONE_north", "north");
        await east.WaitForHomeAsync("KILLED_west", "west");
        output.WriteLine(string.Join('\n', ledgers.AsEnumerable()));
    });

    [Theory]
    [InlineData("line")]
    [InlineData("old home")]
    [InlineData("new home")]
    [InlineData("old leader")]
    [InlineData("new leader")]
    public Task Move_loses_nothing_when_its_handover_loses_the(string victim)
    {
        var size = victim.EndsWith("leader", StringComparison.Ordinal) ? 3 : 1;
        return RunAsync([size, size, 1], async (regions, clients) =>
        {
            var config = Placed("M", "east") with { NumReplicas = size, Retention = StreamConfigRetention.Workqueue };
            await using var ledger = await Ledger.BeginAsync(config, clients["north"], [.. clients.Values]);
            var (from, to) = ("east", "west");
            foreach (var (stage, delay) in HandoverMoments)
            {
                await ledger.GoesOnAsync();

                // A stage that passes quickly may not be logged.
                var reached = Task.WhenAny(
                    regions[from].SelectMany(node => new[] { stage, "open" }.Select(one => node.Process.WaitForNewLogAsync($"Stream M is {one}"))));
                var left = Count(regions, from, "Stream M has moved to");
                var leader = (await clients[from].AskAsync("STREAM.INFO.M")).GetProperty("cluster").GetProperty("leader").GetString();
                var copier = Task.WhenAny(
                    regions[to].Select(static async node => (await node.Process.WaitForNewLogAsync("Stream M begins to move"), node).node));
                await Traffic.UntilAsync(
                    "the move", async () => (await clients[from].PlaceAsync("M", $$"""{"cluster":"{{to}}"}""")).TryGetProperty("move", out _));
                await await reached;
                await Task.Delay(delay, Cancellation);
                await (victim switch
                {
                    "line" => CutAsync(regions, from, to),
                    "old home" => regions.KillAsync(from),
                    "new home" => regions.KillAsync(to),
                    "old leader" => regions[from].Single(node => node.Name == leader).KillAsync(),
                    _ => (await await copier).KillAsync(),
                });

                // Longer than a first hold, so that the old home opens again where it may.
                await Task.Delay(TimeSpan.FromSeconds(4), Cancellation);
                await regions.RestoreAsync();
                await Task.WhenAll(clients.Values.Select(client => client.WaitForHomeAsync("M", to)));
                await Traffic.UntilAsync("the old home's deletion", () => Task.FromResult(Count(regions, from, "Stream M has moved to") > left));
                (from, to) = (to, from);
            }

            await ledger.GoesOnAsync();
            await ledger.CheckAsync();
            output.WriteLine(ledger.ToString());
            output.WriteLine(string.Join('\n', regions.Logs.Split('\n').Where(static line => line.Contains("stream M ", StringComparison.OrdinalIgnoreCase))));
        });

        static Task CutAsync(DistantRegions regions, string one, string other)
        {
            regions.Cut(one, other);
            return Task.CompletedTask;
        }

        static int Count(DistantRegions regions, string region, string line) => regions[region].Sum(node => node.Log.AsSpan().Count(line));
    }

    private static StreamConfig Placed(string name, string region) => new() { Name = name, Placement = new Placement { Cluster = region } };

    private static async Task<IAsyncDisposable> ServeAsync(NatsConnection client, string region)
    {
        var requests = await client.SubscribeCoreAsync<string>("quote", queueGroup: "quotes", cancellationToken: Cancellation);
        _ = Task.Run(
            async () =>
            {
                await foreach (var request in requests.Msgs.ReadAllAsync())
                {
                    await request.ReplyAsync(region);
                }
            },
            Cancellation);
        return requests;
    }

    /// <summary>Asks the queue until another region than the given one answers, and returns its name.</summary>
    private static async Task<string> FindServiceAsync(NatsConnection client, string other)
    {
        var (found, wait) = ("", new NatsSubOpts { Timeout = TimeSpan.FromMilliseconds(400) });
        await Traffic.UntilAsync("the queue", async () => (found = (await client.RequestAsync<string, string>("quote", "", replyOpts: wait)).Data!) != other);
        return found;
    }

    /// <summary>Creates a stream and a consumer in each region, and passes a message through them. No request may be refused.</summary>
    private static Task CreateInEachAsync(Dictionary<string, NatsConnection> clients, string prefix, params string[] regions) =>
        Task.WhenAll(regions.Select(async region =>
        {
            var (jetStream, name) = (new NatsJSContext(clients[region]), $"{prefix}_{region}");
            var stream = await jetStream.CreateStreamAsync(new StreamConfig(name, [name]));
            var consumer = await stream.CreateOrUpdateConsumerAsync(new ConsumerConfig("reader"));
            (await jetStream.PublishAsync(name, "first")).EnsureSuccess();
            Assert.Equal((region, "first"), (stream.Info.Cluster?.Name, (await consumer.NextAsync<string>())?.Data));
        }));

    private async Task FailOverAsync(NatsConnection client, string silent)
    {
        var begun = Stopwatch.GetTimestamp();
        var next = await FindServiceAsync(client, silent);
        var took = Stopwatch.GetElapsedTime(begun);
        output.WriteLine($"The queue went from {silent} to {next} in {took.TotalSeconds:F1} s");
        Assert.InRange(took, TimeSpan.Zero, FailoverLimit);
    }

    private async Task RunAsync(int[] sizes, Func<DistantRegions, Dictionary<string, NatsConnection>, Task> test)
    {
        await using var regions = await DistantRegions.StartAsync(sizes);
        var clients = DistantRegions.Names.ToDictionary(static name => name, regions.Connect, StringComparer.Ordinal);
        try
        {
            await test(regions, clients);
        }
        catch (Exception)
        {
            output.WriteLine(regions.Logs);
            throw;
        }
        finally
        {
            await Task.WhenAll(clients.Values.Select(static client => client.DisposeAsync().AsTask()));
        }
    }
}
