using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>The centre copies the streams of a shop, which is its leaf, while the line between them breaks.</summary>
[Trait("Stage", "long")]
public sealed class LeafOriginTests : IAsyncDisposable
{
    private const int Count = 3000;
    private const string External = """ "external":{"api":"$JS.shop.API"} """;

    private readonly ConfiguredServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Theory]
    [InlineData(BayouServer, BayouServer)]
    [InlineData(BayouServer, NatsServer)]
    [InlineData(NatsServer, BayouServer)]
    public async Task Copies_get_each_message_once_and_in_order(string centreKind, string shopKind)
    {
        var port = FreePort.Find();
        using var wire = new Wire(port) { BytesPerSecond = 400_000 };
        var hub = await _servers.StartAsync(
            centreKind, $"leafnodes {{ listen: \"127.0.0.1:{port}\", advertise: \"127.0.0.1:{wire.Port}\" }}", "domain: centre");
        var leaf = await _servers.StartAsync(shopKind, $"leafnodes {{ remotes: [ {{ url: {wire.Url} }} ] }}", "domain: shop");
        var (centre, shop) = (await _servers.ConnectAsync(hub), await _servers.ConnectAsync(leaf));
        await hub.WaitForPageAsync("/leafz", static page => page.GetProperty("leafnodes").GetInt32() == 1);

        // An older nats-server does not acknowledge what it copies.
        var isOlder = centreKind == NatsServer && Version.Parse((await hub.GetPageAsync("/varz")).GetProperty("version").GetString()!) < new Version(2, 14);
        string[] retentions = isOlder ? ["limits"] : ["limits", "workqueue", "interest"];
        foreach (var retention in retentions)
        {
            await shop.CreateAsync(retention, $"\"retention\":\"{retention}\",");
            await centre.PutCopyAsync($"S{retention}", $$""" "sources":[{"name":"{{retention}}",{{External}} }], """);
            await shop.PublishAsync($"{retention}.x", "0");
        }

        await centre.PutCopyAsync("M", $$""" "mirror":{"name":"limits",{{External}} }, """);
        if (!isOlder)
        {
            // The first message of interest is dropped unless the consumer was there before it.
            await UntilAsync(
                () => shop.Connection.AskJetStreamAsync("CONSUMER.NAMES.interest"),
                static names => names.GetProperty("consumers").EnumerateArray().Any(static name => !name.ToString().EndsWith("_KEEP", StringComparison.Ordinal))
                    && names.GetProperty("total").GetInt32() == 1);
            await UntilAsync(centre, "Sinterest", static info => info.GetProperty("sources")[0].GetProperty("active").GetInt64() >= 0);
        }

        await PublishAsync(shop, retentions);
        for (var cuts = 0; cuts < 2; cuts++)
        {
            var carried = wire.CarriedBytes;
            await UntilAsync(() => Task.FromResult(wire.CarriedBytes), bytes => bytes > carried + 100_000);
            wire.Cut();
        }

        if (centreKind == BayouServer)
        {
            await hub.KillAsync();
            centre = await _servers.ConnectAsync(await _servers.RestartAsync(hub));
        }

        wire.BytesPerSecond = int.MaxValue;
        foreach (var copy in retentions.Select(static retention => $"S{retention}").Append("M"))
        {
            await UntilAsync(centre, copy, static info => StateOf(info, "messages") >= Count);
            await UntilAsync(async () => (await centre.ReadAsync(copy))[^1].Payload, static last => last.StartsWith($"{Count} ", StringComparison.Ordinal));
            var numbers = (await centre.ReadAsync(copy)).Select(static message => int.Parse(message.Payload.Split(' ')[0])).Where(static number => number > 0);
            Assert.Equal(Enumerable.Range(1, Count), numbers);
        }

        foreach (var retention in retentions.Skip(1))
        {
            await shop.ExpectAsync(retention, "");
        }

        if (centreKind == BayouServer)
        {
            await ExpectNewBeginningAsync(centre, shop);
            wire.Dispose();
            await UntilAsync(centre, "M", static info => info.GetProperty("mirror").ToString().Contains("no responders on", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_source_of_a_work_queue_advances_on_a_line_that_is_cut_often_and_goes_on_within_a_second()
    {
        const int Jobs = 600;
        var port = FreePort.Find();
        using var wire = new Wire(port) { BytesPerSecond = 200_000 };
        var hub = await _servers.StartAsync(
            BayouServer, $"leafnodes {{ listen: \"127.0.0.1:{port}\", advertise: \"127.0.0.1:{wire.Port}\", compression: off }}", "domain: centre");
        var leaf = await _servers.StartAsync(BayouServer, $"leafnodes {{ remotes: [ {{ url: {wire.Url} }} ] }}", "domain: shop");
        var (centre, shop, random) = (await _servers.ConnectAsync(hub), await _servers.ConnectAsync(leaf), new Random(TestSeed.Value));
        await shop.CreateAsync("jobs", "\"retention\":\"workqueue\",");
        foreach (var number in Enumerable.Range(1, Jobs))
        {
            shop.Send("jobs.x", $"{number} {random.GetHexString(1500)}");
        }

        await UntilAsync(shop, "jobs", static info => StateOf(info, "messages") == Jobs);
        await centre.PutCopyAsync("S", $$""" "sources":[{"name":"jobs",{{External}} }], """);

        // No connection carries as many messages as the origin sends before it asks for flow control.
        var (copied, waits) = (await CopiedAsync(0), new List<TimeSpan>());
        while (copied < Jobs - 200)
        {
            var connected = hub.WaitForNewLogAsync("Leafnode connection created");
            wire.Cut();
            await connected;
            var begun = Stopwatch.GetTimestamp();
            copied = await CopiedAsync(await CopiedAsync(0) + 1);
            waits.Add(Stopwatch.GetElapsedTime(begun));
            copied = await CopiedAsync(copied + 40);
        }

        await shop.ExpectAsync("jobs", "");
        Assert.Equal(Enumerable.Range(1, Jobs), (await centre.ReadAsync("S")).Select(static message => int.Parse(message.Payload.Split(' ')[0])));
        TestContext.Current.TestOutputHelper!.WriteLine(string.Join(' ', waits));
        Assert.InRange(waits.Order().ElementAt(waits.Count / 2), TimeSpan.Zero, TimeSpan.FromSeconds(1));

        async Task<ulong> CopiedAsync(ulong least) =>
            StateOf(await UntilAsync(centre, "S", info => StateOf(info, "messages") >= Math.Clamp(least, 1, Jobs)), "messages");
    }

    [Theory]
    [InlineData(NatsServer)]
    [InlineData(BayouServer)]
    public async Task A_work_queue_is_emptied_over_a_line_that_never_carries_a_hundred_jobs(string shopKind)
    {
        const int Jobs = 1500;
        var port = FreePort.Find();
        using var wire = new Wire(port) { BytesPerSecond = 200_000 };
        var hub = await _servers.StartAsync(
            BayouServer, $"leafnodes {{ listen: \"127.0.0.1:{port}\", advertise: \"127.0.0.1:{wire.Port}\", compression: off }}", "domain: centre");
        var leaf = await _servers.StartAsync(shopKind, $"leafnodes {{ remotes: [ {{ url: {wire.Url} }} ] }}", "domain: shop");
        var (centre, shop, random) = (await _servers.ConnectAsync(hub), await _servers.ConnectAsync(leaf), new Random(TestSeed.Value));
        await shop.CreateAsync("jobs", "\"retention\":\"workqueue\",");
        foreach (var number in Enumerable.Range(1, Jobs))
        {
            shop.Send("jobs.x", $"{number} {random.GetHexString(1500)}");
        }

        await UntilAsync(shop, "jobs", static info => StateOf(info, "messages") == Jobs);
        await centre.PutCopyAsync("S", $$""" "sources":[{"name":"jobs",{{External}} }], """);
        for (var cuts = 0; await CountAsync(shop, "jobs") > Jobs - 300; cuts++)
        {
            Assert.InRange(cuts, 0, 20);
            var carried = wire.CarriedBytes;
            await UntilAsync(() => Task.FromResult(wire.CarriedBytes), bytes => bytes > carried + 120_000);
            wire.Cut();
        }

        wire.BytesPerSecond = int.MaxValue;
        await UntilAsync(() => CountAsync(shop, "jobs"), static count => count == 0);
        Assert.Equal(Enumerable.Range(1, Jobs), (await centre.ReadAsync("S")).Select(static message => int.Parse(message.Payload.Split(' ')[0])));
    }

    [Theory]
    [InlineData(NatsServer)]
    [InlineData(BayouServer)]
    public async Task Consumers_and_copies_work_in_both_directions_whichever_servers_and_gateways_of_the_shop_are_connected(string centreKind)
    {
        const int Each = 20;
        var (port, members) = (FreePort.Find(), Members("shop", 4));
        var hub = await _servers.StartAsync(centreKind, $"leafnodes {{ listen: \"127.0.0.1:{port}\" }}", "domain: centre");
        var servers = await Task.WhenAll(members[..3].Select(member => StartAsync(member, isConnected: false)));
        var gateway = await StartAsync(members[3] + "\nbayou { role: gateway }", isConnected: true);
        var (centre, shop) = (await _servers.ConnectAsync(hub), await _servers.ConnectAsync(servers[0]));
        await centre.CreateAsync("PRICES");
        await RepeatAsync(centre, "$JS.shop.API.STREAM.CREATE.SALES", """{"name":"SALES","subjects":["SALES.>"],"num_replicas":3}""");
        await centre.PutCopyAsync("ALL", $$""" "sources":[{"name":"SALES",{{External}} }], """);
        await shop.PutCopyAsync("COPY", """ "num_replicas":3,"mirror":{"name":"PRICES","external":{"api":"$JS.centre.API"} }, """);
        await shop.PutConsumerAsync("SALES");
        var (news, back) = (shop.Connection.Subscribe("news"), centre.Connection.Subscribe("back"));

        // Only the gateway is connected; then the client's server too; then only that server.
        Func<Task>[] changes = [static () => Task.CompletedTask, () => ReloadAsync(servers[0], "disabled: True", "disabled: False"), gateway.KillAsync];
        foreach (var (round, change) in changes.Index())
        {
            await change();
            await hub.WaitForPageAsync("/leafz", page => page.GetProperty("leafnodes").GetInt32() == (round == 1 ? 2 : 1));
            await RepeatAsync(centre, "$JS.shop.API.STREAM.INFO.SALES");
            await Task.WhenAll(SettleAsync(centre, shop), SettleAsync(shop, centre));
            for (var i = 0; i < Each; i++)
            {
                await Task.WhenAll(centre.PublishAsync("PRICES.x", "price"), shop.PublishAsync("SALES.x", "sale"));
            }

            centre.Send("news", "once");
            shop.Send("back", "once");
            var inbox = centre.Connection.Subscribe(UniqueName.Inbox());
            centre.Send("$JS.shop.API.CONSUMER.MSG.NEXT.SALES.c", "1", replyTo: inbox.Subject);
            var delivery = await inbox.NextAsync();
            Assert.False((await centre.Connection.RequestAsync(delivery.ReplyTo, "+ACK"u8)).IsNoResponders);
            await UntilAsync(() => Task.WhenAll(CountAsync(centre, "ALL"), CountAsync(shop, "COPY")), counts => counts.Sum() == 2 * (round + 1) * Each);
            await Task.WhenAll(SettleAsync(centre, shop), SettleAsync(shop, centre));
            Assert.Equal(["once", "once"], TakeAll(news).Concat(TakeAll(back)));
        }

        Task<ServerProcess> StartAsync(string member, bool isConnected) => _servers.StartAsync(
            BayouServer, $"{member}\nleafnodes {{ remotes: [ {{ url: {UrlOf(port)}, disabled: {!isConnected} }} ] }}", "domain: shop");
    }

    /// <summary>The payloads do not compress, so that most of them are still on their way when the line breaks.</summary>
    private static async Task PublishAsync(StreamClient shop, string[] streams)
    {
        var random = new Random(TestSeed.Value);
        foreach (var number in Enumerable.Range(1, Count))
        {
            Array.ForEach(streams, stream => shop.Send($"{stream}.x", $"{number} {random.GetHexString(1500)}"));
        }

        await shop.Connection.RoundTripAsync();
    }

    private static async Task ExpectNewBeginningAsync(StreamClient centre, StreamClient shop)
    {
        foreach (var retention in (string[])["limits", "workqueue"])
        {
            var advisories = centre.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.ORIGIN_REPLACED.S{retention}");
            await centre.Connection.RoundTripAsync();
            await shop.Connection.AskJetStreamAsync($"STREAM.DELETE.{retention}");
            await shop.CreateAsync(retention, $"\"retention\":\"{retention}\",");
            await shop.PublishAsync($"{retention}.x", "new");
            await advisories.NextAsync();
            await UntilAsync(centre, $"S{retention}", static info => StateOf(info, "messages") == Count + 2);
        }
    }
}
