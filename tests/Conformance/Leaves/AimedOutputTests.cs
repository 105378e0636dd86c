using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A client removes nothing from a stream by having a server send to it, be that the stream's own server or another one.</summary>
public sealed class AimedOutputTests(AimedOutputTests.Servers servers) : IClassFixture<AimedOutputTests.Servers>
{
    private const string Features = """ "allow_rollup_hdrs":true,"allow_msg_schedules":true,"allow_direct":true """;

    private readonly string _own = UniqueName.Next("OWN");
    private readonly string _kept = UniqueName.Next("KEPT");

    public static MatrixTheoryData<string, bool, string> Ways => new(["get", "batch", "pull", "push", "republish"], [false, true], ["ann", "importer"]);

    private string Target => $"kept.{_kept}.a";

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Message_from_a_stream_is_stored_and_rolls_nothing_up(string way, bool isFromLeaf, string user)
    {
        var (owner, ann) = (await servers.Hub.ConnectAsync(user), await servers.Hub.ConnectAsync("ann"));
        var sender = isFromLeaf ? await servers.Leaf.ConnectAsync() : ann;
        await FillAsync(owner, Features);
        ann.Subscribe(Target);
        await Site.SettleAsync(sender, ann);

        await SendAsync(sender, way, Target, "Nats-Rollup: all");

        await WaitForSecondAsync(owner);
        Assert.Equal(1, await ReadStateAsync(owner, "first_seq"));
    }

    [Fact]
    public async Task Message_from_a_stream_ends_no_schedule()
    {
        var ann = await servers.Hub.ConnectAsync("ann");
        await CreateAsync(ann, Features);
        ann.Send(Operations.PublishWithHeaders($"kept.{_kept}.plan", $"NATS/1.0\r\nNats-Schedule: @every 24h\r\nNats-Schedule-Target: {Target}\r\n\r\n", []));
        await Eventually.HoldsAsync(async () => await ReadStateAsync(ann, "messages") == 1);
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}","subjects":["{{_own}}.*"],{{Features}}}""");
        ann.Send(Operations.PublishWithHeaders($"{_own}.a", $"NATS/1.0\r\nNats-Schedule-Next: purge\r\nNats-Scheduler: kept.{_kept}.plan\r\n\r\n", []));
        await Site.AskAsync(ann, "$JS.API.STREAM.MSG.GET." + _own, """{"seq":1}""");

        ann.Publish("$JS.API.DIRECT.GET." + _own, """{"seq":1}"""u8, Target);

        await WaitForSecondAsync(ann);
        Assert.Equal(2, await ReadStateAsync(ann, "messages"));
    }

    [Fact]
    public async Task Client_of_a_leaf_rolls_up()
    {
        var (ann, sender) = (await servers.Hub.ConnectAsync("ann"), await servers.Leaf.ConnectAsync());
        await FillAsync(ann, Features);
        await Site.SettleAsync(sender, ann);

        sender.Send(Operations.PublishWithHeaders(Target, "NATS/1.0\r\nNats-Rollup: all\r\n\r\n", []));

        await Eventually.HoldsAsync(async () => await ReadStateAsync(ann, "first_seq") == 2);
    }

    [Theory]
    [InlineData("explicit", "$JS.ACK.", "republish")]
    [InlineData("flow_control", "$JS.FC.", "republish")]
    [InlineData("flow_control", "$JS.FC.", "get")]
    [InlineData("flow_control", "$JS.FC.", "pull")]
    public async Task Message_from_the_stream_of_another_server_is_no_ack(string policy, string prefix, string way)
    {
        var (ann, sender) = (await servers.Hub.ConnectAsync("ann"), await servers.Leaf.ConnectAsync());
        await FillAsync(ann, """ "retention":"workqueue" """);
        var pushed = ann.Subscribe("pushed." + _kept);
        await ann.AskJetStreamAsync($"CONSUMER.CREATE.{_kept}.worker", $$$"""
            {"stream_name":"{{{_kept}}}","config":{"name":"worker","ack_policy":"{{{policy}}}","max_ack_pending":1,"deliver_subject":"{{{pushed.Subject}}}"}}
            """);
        var ack = "";
        while (!ack.StartsWith(prefix, StringComparison.Ordinal))
        {
            ack = (await pushed.NextAsync()).ReplyTo;
        }

        var copies = ann.Subscribe(ack);
        await Site.SettleAsync(sender, ann);

        await SendAsync(sender, way, ack, "Nats-Last-Stream: 1");

        // A removal would take a moment more.
        await copies.NextAsync();
        await Task.Delay(TimeSpan.FromMilliseconds(500), TestContext.Current.CancellationToken);
        Assert.Equal(1, await ReadStateAsync(ann, "messages"));
    }

    [Theory]
    [InlineData("$JS.API.INFO")]
    [InlineData("$JS.API.DIRECT.GET.{0}.{0}")]
    [InlineData("$JS.API.CONSUMER.MSG.NEXT.{0}.reader")]
    [InlineData("$SYS.REQ.USER.INFO")]
    [InlineData("{0}")]
    [InlineData("mapped.{0}")]
    [InlineData("other.INFO")]
    public async Task Server_does_not_answer_into_a_stream_that_the_user_may_not_publish_to(string form)
    {
        var guest = await servers.Hub.ConnectAsync("guest");
        await FillAsync(await servers.Hub.ConnectAsync("ann"), """ "max_msgs_per_subject":1 """);
        await guest.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}",{{Features}}}""");

        guest.Publish(form.Replace("{0}", _own, StringComparison.Ordinal), [], Target);

        await guest.RoundTripAsync();
        Assert.Contains("Permissions Violation for Publish with Reply", Assert.Single(guest.Errors), StringComparison.Ordinal);
        Assert.Equal(1, await ReadStateAsync(guest, "last_seq"));
    }

    /// <summary>A mapping applies neither to an answer of the server nor behind another mapping, and a random token may lead anywhere.</summary>
    [Theory]
    [InlineData("$JS.API.INFO", "kept.aside.{0}")]
    [InlineData("mapped.aside.{0}", "kept.{1}.a")]
    [InlineData("other.INFO", "drawn.{0}")]
    public async Task Mapping_does_not_hide_a_stream_from_the_check_of_the_reply(string subject, string replyTo)
    {
        var guest = await servers.Hub.ConnectAsync("guest");
        await CreateAsync(guest, Features);
        await guest.AskJetStreamAsync(
            "STREAM.CREATE." + _own, $$"""{"name":"{{_own}}","subjects":["aside.{{_own}}","kept.aside.{{_own}}","kept.{{_own}}.7"]}""");

        guest.Publish(Fill(subject), [], Fill(replyTo));

        await guest.RoundTripAsync();
        Assert.Contains("Permissions Violation for Publish with Reply", Assert.Single(guest.Errors), StringComparison.Ordinal);

        string Fill(string form) => string.Format(provider: null, form, _own, _kept);
    }

    [Fact]
    public async Task Server_does_not_answer_into_a_bucket_under_its_domain_either()
    {
        var guest = await servers.Hub.ConnectAsync("guest");
        await guest.AskJetStreamAsync("STREAM.CREATE." + _kept, $$"""{"name":"{{_kept}}","subjects":["$KV.{{_kept}}.>"]}""");

        guest.Publish("$JS.API.INFO", [], $"$JS.hub.API.$KV.{_kept}.key");

        await guest.RoundTripAsync();
        Assert.Contains("Permissions Violation for Publish with Reply", Assert.Single(guest.Errors), StringComparison.Ordinal);
        Assert.Equal(0, await ReadStateAsync(guest, "last_seq"));
    }

    /// <summary>An answer that has passed an import counts as a request, and an imported service takes any message.</summary>
    [Theory]
    [InlineData("other.INFO", "$JS.API.STREAM.DELETE.kept")]
    [InlineData("other.INFO", "kept.service")]
    [InlineData("$JS.API.INFO", "kept.service")]
    [InlineData("_R_.any.answer", "$JS.API.STREAM.DELETE.kept")]
    public async Task Answer_that_the_server_passes_on_asks_nothing_that_the_user_may_not(string subject, string replyTo)
    {
        var guest = await servers.Hub.ConnectAsync("guest");

        guest.Publish(subject, [], replyTo);

        await guest.RoundTripAsync();
        Assert.Contains("Permissions Violation for Publish with Reply", Assert.Single(guest.Errors), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("$JS.API.STREAM.PURGE.{0}")]
    [InlineData("kept.{0}.a")]
    public async Task Service_gains_no_right_by_a_request_to_itself(string form)
    {
        var (ann, service) = (await servers.Hub.ConnectAsync("ann"), await servers.Hub.ConnectAsync("service"));
        await FillAsync(ann, """ "max_msgs_per_subject":1 """);
        var (own, forbidden) = (service.Subscribe("service." + _own), form.Replace("{0}", _kept, StringComparison.Ordinal));

        service.Publish(own.Subject, [], forbidden);
        service.Publish(forbidden, []);

        await service.RoundTripAsync();
        Assert.Equal(2, service.Errors.Count);
        service.Publish(own.Subject, [], "answers." + _own);
        Assert.Equal("answers." + _own, (await own.NextAsync()).ReplyTo);
        Assert.Equal((1, 1), (await ReadStateAsync(ann, "messages"), await ReadStateAsync(ann, "last_seq")));
    }

    [Theory]
    [InlineData("kept", null)]
    [InlineData("kept", "true")]
    [InlineData("_INBOX", "false")]
    [InlineData("allowed", "false")]
    public async Task Restricted_user_is_answered_at_its_inbox(string prefix, string? noAck)
    {
        var guest = await servers.Hub.ConnectAsync("guest");
        var inbox = guest.Subscribe($"{prefix}.{_kept}");
        if (noAck is not null)
        {
            await guest.AskJetStreamAsync("STREAM.CREATE." + _kept, $$"""{"name":"{{_kept}}","subjects":["{{inbox.Subject}}"],"no_ack":{{noAck}}}""");
        }

        guest.Publish("$JS.API.INFO", [], inbox.Subject);

        Assert.Contains("account_info_response", (await inbox.NextAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restricted_user_may_ask_a_client_to_answer_into_a_stream()
    {
        var (ann, guest) = (await servers.Hub.ConnectAsync("ann"), await servers.Hub.ConnectAsync("guest"));
        var requests = ann.Subscribe(_own);
        await FillAsync(ann, Features);

        guest.Publish(_own, [], Target);

        Assert.Equal(Target, (await requests.NextAsync()).ReplyTo);
    }

    /// <summary>Stores a message with a header in a stream of the sender, and has the server send it to a subject.</summary>
    private async Task SendAsync(NatsConnection sender, string way, string subject, string header)
    {
        var republish = way == "republish" ? $$""","republish":{"src":"{{_own}}","dest":"{{subject}}"}""" : "";
        await sender.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}",{{Features}}{{republish}}}""");
        sender.Send(Operations.PublishWithHeaders(_own, $"NATS/1.0\r\n{header}\r\n\r\n", []));
        await Site.AskAsync(sender, "$JS.API.STREAM.MSG.GET." + _own, """{"seq":1}""");
        if (way is "get" or "batch")
        {
            sender.Publish("$JS.API.DIRECT.GET." + _own, way == "get" ? """{"seq":1}"""u8 : """{"seq":1,"batch":1}"""u8, subject);
        }
        else if (way is "pull" or "push")
        {
            var config = $$"""{"durable_name":"reader","ack_policy":"none","deliver_subject":"{{(way == "push" ? subject : "")}}"}""";
            await sender.AskJetStreamAsync($"CONSUMER.CREATE.{_own}.reader", $$"""{"stream_name":"{{_own}}","config":{{config}}}""");
        }

        if (way == "pull")
        {
            sender.Publish($"$JS.API.CONSUMER.MSG.NEXT.{_own}.reader", [], subject);
        }
    }

    private Task<JsonElement> CreateAsync(NatsConnection owner, string settings) =>
        owner.AskJetStreamAsync("STREAM.CREATE." + _kept, $$"""{"name":"{{_kept}}","subjects":["kept.{{_kept}}.*"],{{settings}}}""");

    private async Task FillAsync(NatsConnection owner, string settings)
    {
        await CreateAsync(owner, settings);
        await owner.RequestAsync(Target, "kept"u8);
    }

    private Task WaitForSecondAsync(NatsConnection owner) => Eventually.HoldsAsync(async () => await ReadStateAsync(owner, "last_seq") >= 2);

    private async Task<int> ReadStateAsync(NatsConnection owner, string name) =>
        (await owner.AskJetStreamAsync("STREAM.INFO." + _kept)).GetProperty("state").GetProperty(name).GetInt32();

    /// <summary>A hub, and a leaf in the account of <c>ann</c> and <c>guest</c>.</summary>
    public sealed class Servers : Sites
    {
        public Servers() => (Hub, Leaf) = (Add('B', "hub"), Add('B', "leaf"));

        public Site Hub { get; }

        public Site Leaf { get; }

        public override async ValueTask InitializeAsync()
        {
            await Hub.StartAsync($$"""
                {{Hub.JetStream("hub")}}
                leafnodes { {{Hub.Listen}} }
                accounts {
                  SHOP {
                    jetstream: enabled
                    exports: [ { stream: "kept.>" } ]
                    imports: [
                      { service: { account: OTHER, subject: "$JS.API.INFO" }, to: "other.INFO" }
                      { service: { account: OTHER, subject: service }, to: "kept.service" }
                    ]
                    mappings {
                      "mapped.*": "$1", "mapped.aside.*": "aside.$1", "aside.*": "nowhere.$1", "kept.aside.*": "nowhere.$1"
                      "drawn.*": "kept.$1.{{"{{random(1000)}}"}}"
                    }
                    users: [
                      { user: ann, password: ann }
                      { user: guest, password: guest, permissions { publish { deny: [ "kept.>", "$KV.>", "_INBOX.>", "$JS.API.STREAM.DELETE.>" ] } } }
                      { user: service, password: service, permissions { publish: "service.>", allow_responses: true } }
                    ]
                  }
                  OTHER {
                    jetstream: enabled
                    exports: [ { service: "$JS.API.INFO" }, { service: service } ]
                    imports: [ { stream: { account: SHOP, subject: "kept.>" } } ]
                    users: [ { user: importer, password: importer } ]
                  }
                }
                """);
            await Leaf.StartAsync($"{Leaf.JetStream("leaf")}leafnodes {{ remotes: [ {{ url: {Hub.Url("ann")} }} ] }}");
            await Hub.WaitForLeavesAsync(1);
        }
    }
}
