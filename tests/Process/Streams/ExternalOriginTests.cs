using System.Text.Json;
using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Mirrors and sources of another account's streams, on one server whose store is encrypted.</summary>
public sealed class ExternalOriginTests(ExternalOriginTests.Server running) : IClassFixture<ExternalOriginTests.Server>
{
    private const string Queue = "\"retention\":\"workqueue\",";
    private const string External = """ "external":{"api":"SHOP.API","deliver":"to.centre"} """;

    private readonly string _origin = $"O{Guid.NewGuid():N}";
    private readonly string _copy = $"C{Guid.NewGuid():N}";

    private StreamClient Shop => running.Shop;

    private StreamClient Centre => running.Centre;

    [Fact]
    public async Task A_mirror_of_the_same_name_keeps_sequences_and_goes_on_after_its_origin_was_created_again()
    {
        await FillAsync("", "a", "b", "c");
        await Shop.Connection.AskJetStreamAsync($"STREAM.MSG.DELETE.{_origin}", """{"seq":2}""");
        var advisories = Centre.Connection.Subscribe($"$JS.EVENT.ADVISORY.STREAM.ORIGIN_REPLACED.{_origin}");
        await Centre.PutCopyAsync(_origin, $$""" "mirror":{"name":"{{_origin}}",{{External}} }, """);
        await Centre.ExpectAsync(_origin, "a c");
        var info = await UntilAsync(Centre, _origin, static info => info.GetProperty("mirror").GetProperty("lag").GetInt32() == 0);
        Assert.Equal((3UL, "SHOP.API"), (StateOf(info, "last_seq"), info.GetProperty("mirror").GetProperty("external").GetProperty("api").GetString()));

        await Shop.Connection.AskJetStreamAsync($"STREAM.DELETE.{_origin}");
        await FillAsync("", "d", "e", "f", "g");
        await Centre.ExpectAsync(_origin, "a c d e f g");
        await advisories.NextAsync();
    }

    [Fact]
    public async Task A_source_filters_transforms_and_names_its_origin_as_nats_server_does()
    {
        await FillAsync("", "a", "b");
        await PutSourceAsync(origin: $$""" "subject_transforms":[{"src":"{{_origin}}.b","dest":"moved"}], """);
        await Centre.ExpectAsync(_copy, "b");
        Assert.Matches($"Nats-Stream-Source: {_origin}:[0-9A-Za-z]{{8}} 2 {_origin}.b moved {_origin}.b\r\n", (await Centre.ReadAsync(_copy))[0].Headers);
    }

    [Fact]
    public async Task Jobs_leave_their_queue_only_when_they_are_stored_and_the_info_says_why_they_are_not()
    {
        await FillAsync(Queue, "a", "large", "c");
        await PutSourceAsync("\"max_msg_size\":2,");
        await UntilTroubleAsync("message 2 of the origin cannot be stored: it is larger than max_msg_size");
        await UntilTroubleAsync("\"lag\":2,");
        await PutSourceAsync("\"max_msgs\":2,\"discard\":\"new\",", verb: "UPDATE");
        await UntilTroubleAsync("message 3 of the origin cannot be stored: the stream is full");
        Assert.Equal("c", (await Shop.ReadAsync(_origin))[^1].Payload);

        await PutSourceAsync(verb: "UPDATE");
        await Centre.ExpectAsync(_copy, "a large c");
        await Shop.ExpectAsync(_origin, "");
        await Centre.Connection.AskJetStreamAsync($"STREAM.DELETE.{_copy}");
        await UntilAsync(Shop, _origin, static info => StateOf(info, "consumer_count") == 0);
    }

    [Fact]
    public async Task A_prepared_consumer_is_read_and_acknowledged()
    {
        await FillAsync(Queue, "a", "b");
        await Shop.PutConsumerAsync(_origin, $"\"deliver_subject\":\"to.centre.{_copy}\",", "flow_control");
        await PutSourceAsync(origin: $$""" "consumer":{"name":"c","deliver_subject":"to.centre.{{_copy}}"}, """);
        await Centre.ExpectAsync(_copy, "a b");
        await Shop.ExpectAsync(_origin, "");
    }

    [Fact]
    public async Task A_mirror_stands_before_a_gap_that_would_fill_the_disk()
    {
        await FillAsync("", "a");
        await Centre.PutCopyAsync(_copy, $$""" "mirror":{"name":"{{_origin}}",{{External}} }, """);
        await Centre.ExpectAsync(_copy, "a");
        await Shop.Connection.AskJetStreamAsync($"STREAM.DELETE.{_origin}");
        await FillAsync($"\"first_seq\":{1UL << 60},", "b");
        await UntilAsync(Centre, _copy, static info => info.GetProperty("mirror").ToString().Contains("skips more sequences", StringComparison.Ordinal));
        await Centre.Connection.AskJetStreamAsync($"STREAM.DELETE.{_copy}");
    }

    [Theory]
    [InlineData("""{"api":"NOWHERE.API"}""", "no responders on NOWHERE.API.CONSUMER.CREATE.")]
    [InlineData("""{"api":"SHOP.API"}""", "stream not found")]
    [InlineData("""{"deliver":"to.centre"}""", "names no")]
    public async Task The_info_says_why_an_origin_cannot_be_read(string external, string trouble)
    {
        await Centre.PutCopyAsync(_copy, $$""" "sources":[{"name":"{{_origin}}","external":{{external}} }], """);
        await UntilTroubleAsync(trouble);
        await Centre.Connection.AskJetStreamAsync($"STREAM.DELETE.{_copy}");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task The_info_says_so_if_deliveries_are_not_imported()
    {
        await FillAsync("", "a");
        await Centre.PutCopyAsync(_copy, $$""" "sources":[{"name":"{{_origin}}","external":{"api":"SHOP.API"} }], """);
        await UntilTroubleAsync("its deliveries do not arrive");
    }

    [Theory]
    [InlineData("""{"api":"$JS.API"}""", "10021")]
    [InlineData("""{"api":"a.*"}""", "10052")]
    [InlineData("""{"api":"a\r\nPUB b"}""", "10052")]
    [InlineData("""{"api":"a","deliver":"b.>"}""", "10024")]
    public async Task Wrong_prefixes_are_refused(string external, string code) => Assert.Contains(
        code,
        (await Assert.ThrowsAsync<InvalidOperationException>(
            () => Centre.PutCopyAsync(_copy, $$""" "mirror":{"name":"O","external":{{external}} }, """))).Message,
        StringComparison.Ordinal);

    private async Task FillAsync(string settings, params string[] payloads)
    {
        await Shop.CreateAsync(_origin, settings);
        foreach (var payload in payloads)
        {
            await Shop.PublishAsync($"{_origin}.{payload}", payload);
        }
    }

    private Task<JsonElement> PutSourceAsync(string settings = "", string origin = "", string verb = "CREATE") =>
        Centre.PutCopyAsync(_copy, $$""" {{settings}}"sources":[{ {{origin}}"name":"{{_origin}}",{{External}} }], """, verb);

    private async Task<JsonElement> UntilTroubleAsync(string trouble) => (await UntilAsync(
        Centre, _copy, info => info.GetProperty("sources")[0].ToString().Contains(trouble, StringComparison.Ordinal))).GetProperty("sources")[0];

    /// <summary>A server on which the account CENTRE imports from SHOP what nats-server needs for mirrors and sources.</summary>
    public sealed class Server : IAsyncLifetime
    {
        private const string Accounts = """
            accounts {
              SHOP {
                jetstream: enabled, users: [ { user: shop, password: shop } ]
                exports: [ { service: "$JS.API.CONSUMER.>" }, { stream: "to.centre.>" }, { service: "$JS.FC.>" } ]
              }
              CENTRE {
                jetstream: enabled, users: [ { user: centre, password: centre } ]
                imports: [
                  { service: { account: SHOP, subject: "$JS.API.CONSUMER.>" }, to: "SHOP.API.CONSUMER.>" }
                  { stream: { account: SHOP, subject: "to.centre.>" } }
                  { service: { account: SHOP, subject: "$JS.FC.>" } }
                ]
              }
            }
            """;

        private readonly ConfiguredServers _servers = new();

        internal StreamClient Shop { get; private set; } = null!;

        internal StreamClient Centre { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            var server = await _servers.StartAsync(BayouServer, Accounts, "key: \"a key for the store\"");
            (Shop, Centre) = (await _servers.ConnectAsync(server, "shop"), await _servers.ConnectAsync(server, "centre"));
        }

        public ValueTask DisposeAsync() => _servers.DisposeAsync();
    }
}
