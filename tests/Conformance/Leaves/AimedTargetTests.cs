using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Leaves;

/// <summary>A consumer, a snapshot or a stream sends into another stream only if the one who asks for that may publish there.</summary>
public sealed class AimedTargetTests(AimedTargetTests.Servers servers) : IClassFixture<AimedTargetTests.Servers>
{
    private const string Refusal = "may not publish";

    private static readonly string[] Harmless = ["unrestricted", "allowed", "not captured", "inbox", "recorded"];

    private readonly string _own = UniqueName.Next("OWN");
    private readonly string _kept = UniqueName.Next("KEPT");

    public static TheoryData<string> Ways =>
    [
        "push", "durable", "changed push", "snapshot", "republish", "changed republish", "restored republish", "source", "push by command",
        "republish by command", "changed republish by command",
    ];

    public static MatrixTheoryData<string, string> HarmlessAims =>
        new(["push", "snapshot", "republish", "source", "push by command", "changed republish by command"], Harmless);

    private string Target => $"kept.{_kept}.a";

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Restricted_user_aims_nothing_at_a_stream_that_it_may_not_publish_to(string way)
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.>");

        Assert.Contains(Refusal, await AimAsync(guest, way, Target), StringComparison.Ordinal);

        await guest.RequestAsync(_own, "second"u8);
        Assert.Equal(0, (await guest.AskJetStreamAsync("STREAM.INFO." + _kept)).GetProperty("state").GetProperty("last_seq").GetInt32());
    }

    [Theory]
    [MemberData(nameof(HarmlessAims))]
    public async Task Harmless_aim_is_taken(string way, string kind)
    {
        var prefix = kind switch { "allowed" => "open", "inbox" => "_INBOX", _ => "kept" };
        var captured = kind == "not captured" ? $"kept.{_kept}.b" : $"{prefix}.{_kept}.>";
        var client = await PrepareAsync(kind == "unrestricted" ? "ann" : "guest", captured, noAck: kind == "recorded");

        AssertTaken(await AimAsync(client, way, $"{prefix}.{_kept}.a"));
    }

    [Theory]
    [InlineData("push")]
    [InlineData("durable")]
    [InlineData("republish")]
    [InlineData("changed republish")]
    [InlineData("source")]
    public async Task Target_that_is_stored_can_be_named_again(string way)
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.>");
        AssertTaken(await AimAsync(await servers.Hub.ConnectAsync("ann"), way, Target));

        AssertTaken(await AimAsync(guest, way, Target));
    }

    [Theory]
    [InlineData("kept.{0}.{{wildcard(1)}}.new", true)]
    [InlineData("{{wildcard(1)}}.{0}.a.new", true)]
    [InlineData("kept.{0}.{{split(1,-)}}", true)]
    [InlineData("kept.{0}.{{wildcard(1)}}.done", false)]
    [InlineData("kept.{0}.{{partition(3,1)}}", false)]
    public async Task Republish_counts_with_all_subjects_that_it_can_make(string destination, bool isRefused)
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.*.new");

        var answer = await AskAsync(guest, "STREAM.UPDATE." + _own, $$"""
            {"name":"{{_own}}","republish":{"src":"*","dest":"{{destination.Replace("{0}", _kept, StringComparison.Ordinal)}}"} }
            """);

        Assert.Equal((isRefused, isRefused), (answer.Contains(Refusal, StringComparison.Ordinal), answer.Contains("\"error\"", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("push")]
    [InlineData("republish")]
    public async Task Bucket_is_not_reached_under_its_domain(string way)
    {
        var guest = await PrepareAsync("guest", $"$KV.{_kept}.>");

        Assert.Contains(Refusal, await AimAsync(guest, way, $"$JS.hub.API.$KV.{_kept}.a"), StringComparison.Ordinal);
    }

    /// <summary>The service would take a stored message for the server's request, and send its answer to the subject of the ack.</summary>
    [Theory]
    [InlineData("push")]
    [InlineData("changed push")]
    [InlineData("push by command")]
    [InlineData("republish")]
    public async Task Client_of_an_auth_callout_aims_nothing_at_the_service(string way)
    {
        var admitted = await PrepareAsync("admitted", $"kept.{_kept}");

        Assert.Contains(Refusal, await AimAsync(admitted, way, "$SYS.REQ.USER.AUTH"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("STREAM.CREATE", "$SYS.REQ.USER.AUTH")]
    [InlineData("STREAM.CREATE", "*.REQ.*.AUTH")]
    [InlineData("STREAM.UPDATE", "$SYS._INBOX.>")]
    [InlineData("STREAM.RESTORE", "$SYS.REQ.USER.*")]
    public async Task Client_of_an_auth_callout_stores_neither_its_requests_nor_its_answers(string request, string subject)
    {
        var (admitted, name) = (await PrepareAsync("admitted", $"kept.{_kept}"), request == "STREAM.UPDATE" ? _own : _own + "2");
        Task<string> PutAsync(string subjects)
        {
            var config = $$"""{"name":"{{name}}","subjects":[{{subjects}}],"no_ack":true}""";
            return AskAsync(admitted, $"{request}.{name}", request == "STREAM.RESTORE" ? $$"""{"config":{{config}},"state":{} }""" : config);
        }

        Assert.Contains("auth callout", await PutAsync($"\"{subject}\""), StringComparison.Ordinal);
        Assert.Contains("\"error\"", await PutAsync("null"), StringComparison.Ordinal);
        AssertTaken(await PutAsync($"\"$SYS.{name}\""));
    }

    [Fact]
    public async Task Client_of_an_auth_callout_widens_no_stream_from_the_answers_to_the_requests()
    {
        var admitted = await PrepareAsync("admitted", "$SYS._INBOX." + _kept, noAck: true);
        Task<string> AddAsync(string subject) => AskAsync(
            admitted, "STREAM.UPDATE." + _kept, $$"""{"name":"{{_kept}}","subjects":["$SYS._INBOX.{{_kept}}","{{subject}}"],"no_ack":true}""");

        Assert.Contains("auth callout", await AddAsync("$SYS.REQ.USER.AUTH"), StringComparison.Ordinal);
        Assert.Contains("auth callout", await AddAsync("$SYS._INBOX.other.>"), StringComparison.Ordinal);
        AssertTaken(await AddAsync("open." + _kept));
        await admitted.AskJetStreamAsync("STREAM.DELETE." + _kept);
    }

    [Fact]
    public async Task Consumer_brings_no_message_under_a_subject_that_the_user_may_not_publish_to()
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.>\",\"open.{_kept}");
        Task<string> PutAsync(string filter) => PutConsumerAsync(guest, $"open.{_kept}", $""" ,"filter_subject":"{filter}" """);

        Assert.Contains(Refusal, await PutAsync(""), StringComparison.Ordinal);
        AssertTaken(await PutAsync(_own));
        Assert.Contains(Refusal, await PutAsync(Target), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("push", true)]
    [InlineData("snapshot", true)]
    [InlineData("republish", false)]
    public async Task Other_account_delivers_into_no_stream_and_may_chain_the_streams_that_it_manages(string way, bool isRefused)
    {
        await PrepareAsync("ann", $"kept.{_kept}.>");
        var importer = await servers.Hub.ConnectAsync("importer");

        Assert.Equal(isRefused, (await AimAsync(importer, way, Target, "$JS.shop.API.")).Contains(Refusal, StringComparison.Ordinal));
        AssertTaken(await PutConsumerAsync(importer, "pushed." + _own, api: "$JS.shop.API."));
    }

    [Fact]
    public async Task User_gains_nothing_by_naming_another_account()
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.>");
        var inbox = guest.Subscribe("answers." + _own);
        const string Headers = "NATS/1.0\r\nNats-Request-Info: {\"acc\":\"OTHER\"}\r\n\r\n";
        var body = $$"""{"name":"{{_own}}","republish":{"src":"{{_own}}","dest":"{{Target}}"} }""";

        guest.Send(Encoding.UTF8.GetBytes(
            $"HPUB $JS.API.STREAM.UPDATE.{_own} {inbox.Subject} {Headers.Length} {Headers.Length + body.Length}\r\n{Headers}{body}\r\n"));

        Assert.Contains(Refusal, (await inbox.NextAsync()).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("push")]
    [InlineData("snapshot")]
    [InlineData("republish")]
    public async Task Leaf_is_held_to_the_permissions_of_its_login(string way)
    {
        var guest = await PrepareAsync("guest", $"kept.{_kept}.>");
        var remote = await servers.Leaf.ConnectAsync();
        await Site.SettleAsync(remote, guest);

        Assert.Contains(Refusal, await AimAsync(remote, way, Target, "$JS.hub.API."), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backup_brings_no_consumer_that_its_sender_could_not_create()
    {
        var (guest, ann) = (await PrepareAsync("guest", $"kept.{_kept}.>"), await servers.Hub.ConnectAsync("ann"));
        AssertTaken(await PutConsumerAsync(ann, Target));
        var chunks = ann.Subscribe("chunks." + _own);
        var saved = await ann.AskJetStreamAsync("STREAM.SNAPSHOT." + _own, $$"""{"deliver_subject":"{{chunks.Subject}}"}""");
        List<byte> backup = [];
        while (await chunks.NextAsync() is { Payload.Length: > 0 } chunk)
        {
            backup.AddRange(chunk.Payload);
            ann.Publish(chunk.ReplyTo, []);
        }

        await ann.AskJetStreamAsync("STREAM.DELETE." + _own);

        Assert.Contains(Refusal, await RestoreAsync(guest, saved, [.. backup]), StringComparison.Ordinal);
        AssertTaken(await RestoreAsync(ann, saved, [.. backup]));
    }

    /// <summary>A command answers with a sentence, and JetStream with a type.</summary>
    private static void AssertTaken(string answer) => Assert.True(
        JsonElement.Parse(answer).TryGetProperty("type", out _)
            ? !JsonElement.Parse(answer).TryGetProperty("error", out _)
            : answer.Contains("is created", StringComparison.Ordinal) || answer.Contains("changes republish", StringComparison.Ordinal),
        answer);

    private static async Task<string> AskAsync(NatsConnection client, string request, string body, string api = "$JS.API.") =>
        (await client.RequestAsync(api + request, Encoding.UTF8.GetBytes(body))).Text;

    private async Task<string> RestoreAsync(NatsConnection client, JsonElement saved, byte[] backup)
    {
        var begun = await client.AskJetStreamAsync(
            "STREAM.RESTORE." + _own, $$"""{"config":{{saved.GetProperty("config")}},"state":{{saved.GetProperty("state")}} }""");
        var subject = begun.GetProperty("deliver_subject").GetString()!;
        await client.RequestAsync(subject, backup);
        return (await client.RequestAsync(subject, [])).Text;
    }

    /// <summary>Creates the stream to aim at, and one with a message. Returns a client of the user.</summary>
    private async Task<NatsConnection> PrepareAsync(string user, string captured, bool noAck = false)
    {
        var ann = await servers.Hub.ConnectAsync("ann");
        var config = $$"""{"name":"{{_kept}}","subjects":["{{captured}}"],"no_ack":{{(noAck ? "true" : "false")}}}""";
        await ann.AskJetStreamAsync("STREAM.CREATE." + _kept, config);
        await ann.AskJetStreamAsync("STREAM.CREATE." + _own, $$"""{"name":"{{_own}}"}""");
        await ann.RequestAsync(_own, "first"u8);
        return await servers.Hub.ConnectAsync(user);
    }

    private Task<string> PutConsumerAsync(
        NatsConnection client, string target, string settings = "", string request = "CONSUMER.CREATE", string api = "$JS.API.") => AskAsync(
        client, $"{request}.{_own}.c", $$"""{"stream_name":"{{_own}}","config":{"durable_name":"c","deliver_subject":"{{target}}"{{settings}}} }""", api);

    private async Task<string> AimAsync(NatsConnection client, string way, string target, string api = "$JS.API.")
    {
        var (other, republish) = (_own + "2", $$""" "republish":{"src":"*","dest":"{{target}}"} """);
        if (way == "changed push")
        {
            AssertTaken(await PutConsumerAsync(client, "pushed." + _own));
        }

        return await (way switch
        {
            "push" or "changed push" => PutConsumerAsync(client, target, api: api),
            "durable" => PutConsumerAsync(client, target, request: "CONSUMER.DURABLE.CREATE"),
            "snapshot" => AskAsync(client, "STREAM.SNAPSHOT." + _own, $$"""{"deliver_subject":"{{target}}"}""", api),
            "republish" => AskAsync(client, "STREAM.CREATE." + other, $$"""{"name":"{{other}}",{{republish}}}""", api),
            "changed republish" => AskAsync(client, "STREAM.UPDATE." + _own, $$"""{"name":"{{_own}}",{{republish}}}"""),
            "restored republish" => AskAsync(client, "STREAM.RESTORE." + other, $$"""{"config":{"name":"{{other}}",{{republish}}},"state":{} }"""),
            "source" => AskAsync(client, "STREAM.CREATE." + other, $$"""
                {"name":"{{other}}","sources":[{"name":"{{_own}}","external":{"api":"$JS.hub.API","deliver":"{{target}}"} }]}
                """),
            "push by command" => AskAsync(
                client, "BAYOU.consumers.create", $$"""{"stream":"{{_own}}","consumer":"c","config":{"deliver_subject":"{{target}}"} }"""),
            "republish by command" => AskAsync(client, "BAYOU.streams.create", $$"""{"stream":"{{other}}","config":{ {{republish}} } }"""),
            _ => AskAsync(client, "BAYOU.streams.update", $$"""{"stream":"{{_own}}","config":{ {{republish}} } }"""),
        });
    }

    /// <summary>A hub, and a leaf that logs in as <c>guest</c>. <c>admitted</c> has the rules that an auth callout imposes on its clients.</summary>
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
                    exports: [ { service: "$JS.API.>" } ]
                    users: [
                      { user: ann, password: ann }
                      { user: guest, password: guest, permissions { publish { deny: [ "kept.>", "$KV.>", "_INBOX.*.a.>", "_INBOX.*.a" ] } } }
                      { user: admitted, password: admitted, permissions { publish { deny: [ "$SYS.REQ.USER.AUTH", "$SYS._INBOX.>" ] } } }
                    ]
                  }
                  OTHER {
                    imports: [ { service: { account: SHOP, subject: "$JS.API.>" }, to: "$JS.shop.API.>" } ]
                    users: [ { user: importer, password: importer } ]
                  }
                }
                """);
            await Leaf.StartAsync($"{Leaf.JetStream("leaf")}leafnodes {{ remotes: [ {{ url: {Hub.Url("guest")} }} ] }}");
            await Hub.WaitForLeavesAsync(1);
        }
    }
}
