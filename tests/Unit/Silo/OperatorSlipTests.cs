using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Dashboard;
using Bayou.Hosting;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The commands' answers to the slips of an operator, on a server in this process. Each test has streams of its own.</summary>
public sealed class OperatorSlipTests(OperatorSlipTests.Site site) : IClassFixture<OperatorSlipTests.Site>
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("BYTES", "--max-bytes 50", "This would remove about 2 of its 3 messages: the oldest, to fit max_bytes; more if they are smaller")]
    [InlineData("COUNT", "--max-msgs 1", "This would remove 2 of its 3 messages")]
    [InlineData("CASE", "--set MAX_MSGS=1", "This would remove 2 of its 3 messages")]
    [InlineData("EACH", "--max-msgs-per-subject 1", "This would remove up to 2 of its 3 messages")]
    public async Task EditThatRemovesMessages_SaysSo_AndAsksAtATerminal(string stream, string change, string warning)
    {
        await FillAsync(stream);
        Assert.Contains(warning, await RunAsync($"stream edit APP/{stream} {change} --dry-run"), StringComparison.Ordinal);
        Assert.Contains(warning, await RunAsync($"stream edit APP/{stream} {change}", typed: "n", exitCode: 1), StringComparison.Ordinal);
        Assert.Equal(3, (await site.Client.AskJetStreamAsync($"STREAM.INFO.{stream}")).GetProperty("state").GetProperty("messages").GetInt32());
        Assert.Contains("This removes", await RunAsync($"stream edit APP/{stream} {change}"), StringComparison.Ordinal);
        await UntilAsync($"stream show APP/{stream}", "sequences 3 to 3");
    }

    [Fact]
    public async Task PurgeOfASubject_NamesIt_AndCountsItsMessages()
    {
        await RunAsync("stream add APP/PARTS --subjects parts.*");
        foreach (var subject in (string[])["parts.1", "parts.2", "parts.2"])
        {
            await site.Client.RequestAsync(subject, []);
        }

        Assert.Contains("up to 1 message on parts.1 of", await RunAsync("stream purge APP/PARTS --subject parts.1 --dry-run"), StringComparison.Ordinal);
        Assert.Contains("no such messages", await RunAsync("stream purge APP/PARTS --subject parts.3 --dry-run"), StringComparison.Ordinal);
        Assert.Matches("Leader +this server", await RunAsync("stream show APP/PARTS"));
    }

    [Theory]
    [InlineData("stream delete ORDERS -f", "--yes")]
    [InlineData("consumer delete ORDERS packer --force", "--yes")]
    [InlineData("stream rmm ORDERS 1", "bayou channel delete-message")]
    public async Task HabitFromTheNatsCommand_GetsWhatToTypeInstead(string command, string hint) =>
        Assert.Contains(hint, await RunAsync(command, exitCode: 2), StringComparison.Ordinal);

    [Fact]
    public async Task StreamThatDiscardsNew_LosesMessagesOnlyWhenThatEnds()
    {
        await FillAsync("STRICT");
        Assert.DoesNotContain("remove", await RunAsync("stream edit APP/STRICT --discard new --max-msgs 1 --max-bytes 50", "n"), StringComparison.Ordinal);
        Assert.Contains("This removes 2 of its 3", await RunAsync("stream edit APP/STRICT --discard old"), StringComparison.Ordinal);
        await UntilAsync("stream show APP/STRICT", "sequences 3 to 3");
        Assert.Contains(site.Log.GetSnapshot(), static entry => entry.Message.Contains("STRICT", StringComparison.Ordinal)
            && entry.Message.Contains("This removes 2", StringComparison.Ordinal));
    }

    [Fact]
    public async Task InterestRetention_RemovesOnlyWhatConsumersHaveAcknowledged()
    {
        await FillAsync("WANTED");
        await RunAsync("consumer add APP/WANTED reader");
        var inbox = site.Client.Subscribe(UniqueName.Inbox());
        site.Client.Publish("$JS.API.CONSUMER.MSG.NEXT.WANTED.reader", [], inbox.Subject);
        await site.Client.RequestAsync((await inbox.NextAsync()).ReplyTo, []);
        Assert.Contains("This removes up to 3 of its 3", await RunAsync("stream edit APP/WANTED --retention interest"), StringComparison.Ordinal);
        await UntilAsync("stream show APP/WANTED", "sequences 2 to 3");
        Assert.Contains("that no other consumer wants", await RunAsync("consumer delete APP/WANTED reader", "n", 1), StringComparison.Ordinal);
    }

    /// <summary>A mirror or source takes messages from such a stream too, and does not count as a consumer.</summary>
    [Theory]
    [InlineData("COPIED", "--retention interest")]
    [InlineData("SPELT", "--set retention=Interest")]
    public async Task InterestRetention_IsWarnedOfWithoutAConsumerToo(string stream, string change)
    {
        await FillAsync(stream);
        Assert.Contains("up to 3 of its 3", await RunAsync($"stream edit APP/{stream} {change} --dry-run"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv", "kv put asked item value")]
    [InlineData("object", "object put asked FILE --name item")]
    public async Task KeyOrObject_IsDeletedAtATerminalOnlyAfterAYes(string kind, string put)
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory.File("item"), "content", Cancellation);
        var server = $"127.0.0.1:{site.Server.Url.Port}";
        await RunAsync($"{kind} add asked", server: server);
        foreach (var (option, typed) in ((string, string)[])[("", "y"), (" --yes", "n")])
        {
            await RunAsync(put.Replace("FILE", directory.File("item"), StringComparison.Ordinal), server: server);
            Assert.StartsWith("This would delete", await RunAsync($"{kind} delete asked item", "n", 1, server), StringComparison.Ordinal);
            Assert.Contains("Deleted item", await RunAsync($"{kind} delete asked item{option}", typed, server: server), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task ObjectStore_IsListed_AndItsMissingObjectIsNoOutage()
    {
        var server = $"127.0.0.1:{site.Server.Url.Port}";
        await RunAsync("object add bare", server: server);
        Assert.Contains("bare", (await RunAsync("object list", server: server)).Split(Environment.NewLine));
        Assert.StartsWith("There is no object none", await RunAsync("object delete bare none", exitCode: 1, server: server), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AddressOrClientInAnotherForm_GetsTheRightOne()
    {
        Assert.Contains("SERVER_ID:CID", await RunAsync("client close 36"), StringComparison.Ordinal);
        await using var said = new StringWriter();
        string[] line = ["stream", "list", "--timeout", "1", "-s", site.Server.Monitoring!.Authority];
        await AdminCommand.RunAsync(line, said, said, CommandEnvironment.OfProcess());
        Assert.Contains("write http://", said.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task NewStreamWithoutItsAccount_GetsAWarning_IfNoClientCanReachIt()
    {
        Assert.Contains("write ACCOUNT/STRAY", await RunAsync("stream add STRAY --dry-run"), StringComparison.Ordinal);
        Assert.DoesNotContain("write ACCOUNT", await RunAsync("stream add APP/STRAY --dry-run"), StringComparison.Ordinal);
        Assert.Contains("on a single server", await RunAsync("stream add APP/STRAY --max-bytes 2TB --dry-run", exitCode: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task EditThatRemovesNothing_AsksNothing()
    {
        await FillAsync("ROOMY");
        Assert.DoesNotContain("remove", await RunAsync("stream edit APP/ROOMY --max-msgs 3 --max-bytes 1MB --max-age 1h", "n"), StringComparison.Ordinal);
        await UntilAsync("stream edit APP/ROOMY --max-age 100ms --set duplicate_window=100000000 --dry-run", "remove 3 of its 3");
    }

    [Fact]
    public async Task Question_SaysWhatWouldHappen()
    {
        await FillAsync("TMP");
        await RunAsync("channel create APP/tmp");
        Assert.StartsWith("This would delete stream APP/TMP, with 3 messages", await RunAsync("stream delete APP/TMP", "n", 1), StringComparison.Ordinal);
        Assert.StartsWith("This would remove 3 messages of", await RunAsync("stream purge APP/TMP", "n", 1), StringComparison.Ordinal);
        Assert.StartsWith("Channel APP/tmp would go", await RunAsync("channel delete APP/tmp", "n", 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StreamThatOthersNeed_NamesThemWhenItIsDeleted_AndIsMissedAfterwards()
    {
        await RunAsync("stream add APP/DEAD");
        await RunAsync("stream add APP/BILLS");
        await RunAsync("consumer add APP/BILLS billing --dead-letters APP/DEAD");
        await RunAsync("""stream add APP/AUDIT --set sources=[{"name":"DEAD"}]""");
        var said = await RunAsync("stream delete APP/DEAD");
        Assert.Contains("consumer billing of APP/BILLS", said, StringComparison.Ordinal);
        Assert.Contains("APP/AUDIT", said, StringComparison.Ordinal);
        await UntilAsync("cluster status", "there is no stream APP/DEAD for the dead letters of consumer billing of APP/BILLS");
    }

    [Theory]
    [InlineData("LARGE", "max_bytes=536870912000", "to 536870912000 (500 GiB).")]
    [InlineData("NOTED", """metadata={"kept":"1","owner":"b"}""", "to {owner: b}.")]
    public async Task PreviewOfAnEdit_ShowsASlip(string stream, string change, string shown)
    {
        await RunAsync($$"""stream add APP/{{stream}} --set metadata={"kept":"1","owner":"a"}""");
        Assert.Contains(shown, await RunAsync($"stream edit APP/{stream} --set {change} --dry-run"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task PreviewOfSecondsInPlaceOfNanoseconds_IsRefusedOrShowsThem()
    {
        await RunAsync("stream add APP/BRIEF");
        await RunAsync("consumer add APP/BRIEF hasty");
        Assert.Contains(">= 100ms", await RunAsync("stream edit APP/BRIEF --set max_age=30 --dry-run", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("to 30ns.", await RunAsync("consumer edit APP/BRIEF hasty --set ack_wait=30 --dry-run"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task FullStreamThatRefusesPublishes_NeedsAttention()
    {
        await RunAsync("stream add APP/ACCEPTS --max-msgs 1 --discard new");
        await site.Client.RequestAsync("ACCEPTS", "stored"u8);
        await site.Client.RequestAsync("ACCEPTS", "refused"u8);
        Assert.Matches("ACCEPTS.* refused publishes", await UntilAsync("cluster status", "max_msgs is reached"));
        await RunAsync("stream edit APP/ACCEPTS --max-msgs 2");
        Assert.DoesNotContain("ACCEPTS has refused", await RunAsync("cluster status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task RefusedPublish_DoesNotMoveTheTimeOfTheNewestMessage()
    {
        await RunAsync("stream add APP/STALE --max-bytes 100 --discard new");
        for (var stored = 0; stored < 2; stored++)
        {
            var before = await ReadNewestAsync();
            await site.Client.RequestAsync("STALE", new byte[200]);
            Assert.Equal(before, await ReadNewestAsync());
            await site.Client.RequestAsync("STALE", "1"u8);
            Assert.NotEqual(before, await ReadNewestAsync(), StringComparer.Ordinal);
        }

        // The other tests of this server expect no trouble.
        await RunAsync("stream edit APP/STALE --max-bytes 1000");

        async Task<string> ReadNewestAsync() =>
            (await RunAsync("stream show APP/STALE --json")).Split('\n').Single(static line => line.Contains("\"last_ts\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ServerWithoutADisk_HasNoRowOfFreeSpace()
    {
        var status = JsonNode.Parse(await RunAsync("cluster status --json"))!;
        status["silos"]![0]!["disk"]!["free"] = long.MaxValue;
        Assert.DoesNotContain("FREE", AdminTables.Cluster(JsonElement.Parse(status.ToJsonString())), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StuckSource_LinksToItsStream()
    {
        await RunAsync("""stream add APP/COPY --set sources=[{"name":"MISSPELT"}]""");
        var troubles = JsonElement.Parse(await UntilAsync("cluster status --json", "MISSPELT")).GetProperty("troubles").EnumerateArray();
        var trouble = troubles.Single(static one => one.ToString().Contains("MISSPELT", StringComparison.Ordinal));
        Assert.Equal(["streams", "APP/COPY"], trouble.GetProperty("page").EnumerateArray().Select(static part => part.GetString()));
        Assert.Contains("APP/COPY is stuck", trouble.GetProperty("problem").GetString(), StringComparison.Ordinal);
        Assert.Contains("correct its name under \"sources\"", trouble.GetProperty("advice").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task MessageThatAMirrorPassesOver_NeedsAttention()
    {
        await RunAsync("stream add APP/WHOLE");
        await RunAsync("""stream add APP/PARTIAL --set mirror={"name":"WHOLE"} --set max_msg_size=300""");
        await site.Client.RequestAsync("WHOLE", new byte[600]);
        Assert.Matches("APP/PARTIAL has set aside .*message 1 of WHOLE", await UntilAsync("cluster status", "has set aside"));
    }

    [Fact]
    public async Task JobThatIsGivenUpWithoutALetter_NeedsAttention_UntilTheAdviceIsFollowed()
    {
        await RunAsync("stream add APP/CHORES --retention workqueue");
        await RunAsync("consumer add APP/CHORES helper --max-deliver 1");
        await site.Client.RequestAsync("CHORES", "fails"u8);
        var inbox = site.Client.Subscribe(UniqueName.Inbox());
        site.Client.Publish("$JS.API.CONSUMER.MSG.NEXT.CHORES.helper", [], inbox.Subject);
        await site.Client.RequestAsync((await inbox.NextAsync()).ReplyTo, "-NAK"u8);
        site.Client.Publish("$JS.API.CONSUMER.MSG.NEXT.CHORES.helper", """{"no_wait":true}"""u8, inbox.Subject);
        await inbox.NextAsync();

        var shown = await UntilAsync("consumer show APP/CHORES helper", "has given up 1 message");
        Assert.DoesNotContain("finished every message", shown, StringComparison.Ordinal);
        Assert.Contains("stream APP/CHORES keeps 1 message that consumer helper has given up", await RunAsync("cluster status"), StringComparison.Ordinal);
        await RunAsync("stream add APP/UNDONE");
        await RunAsync("consumer edit APP/CHORES helper --dead-letters UNDONE");
        await UntilAsync("consumer dead-letters APP/CHORES helper", "To send one again");
        Assert.DoesNotContain("APP/CHORES keeps", await RunAsync("cluster status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LetterThatIsTooLarge_IsNamedWithItsSize_AndTheLimit()
    {
        await RunAsync("stream add APP/NARROW --set max_msg_size=100");
        await FillAsync("MAILS");
        await RunAsync("consumer add APP/MAILS sender --dead-letters NARROW --order-by subject");
        var inbox = site.Client.Subscribe(UniqueName.Inbox());
        site.Client.Publish("$JS.API.CONSUMER.MSG.NEXT.MAILS.sender", [], inbox.Subject);
        site.Client.Publish((await inbox.NextAsync()).ReplyTo, "+TERM"u8);

        var shown = await UntilAsync("consumer show APP/MAILS sender", "does not take its dead letters");
        await RunAsync("consumer delete APP/MAILS sender");
        Assert.Multiple(
            () => Assert.Matches(@"has [2-9]\d\d bytes with its headers.* Raise max_msg_size of APP/NARROW \(now 100\)", shown),
            () => Assert.Matches(@"bayou\.order_by +subject", shown));
    }

    [Fact]
    public async Task LimitThatNoServerHasRoomFor_NamesTheSetting() => Assert.Contains(
        "max_file_store", await RunAsync("stream add APP/VAST --max-bytes 2000000000000", exitCode: 1), StringComparison.Ordinal);

    [Theory, InlineData("kv ls"), InlineData("kv rm"), InlineData("kv del"), InlineData("object ls"), InlineData("object rm"), InlineData("channel ls")]
    [InlineData("channel rm")]
    public async Task ShortFormOfTheNatsCommand_IsKnown(string line) =>
        Assert.Matches($"{line.Split(' ')[0]} (list|delete) ", await RunAsync($"{line} --help"));

    [Fact]
    public async Task StrayMessageThatFillsTheStreamForLetters_IsNamed_WithTheLimit()
    {
        await RunAsync("stream add APP/FAILED --max-msgs 1 --discard new");
        await site.Client.RequestAsync("FAILED", "stray"u8);
        await FillAsync("JOBS");
        await RunAsync("consumer add APP/JOBS worker --dead-letters FAILED");
        var inbox = site.Client.Subscribe(UniqueName.Inbox());
        site.Client.Publish("$JS.API.CONSUMER.MSG.NEXT.JOBS.worker", [], inbox.Subject);
        site.Client.Publish((await inbox.NextAsync()).ReplyTo, "+TERM"u8);

        var shown = await UntilAsync("consumer show APP/JOBS worker", "does not take its dead letters");
        var status = await UntilAsync("cluster status", "consumer worker of APP/JOBS");
        Assert.Multiple(
            () => Assert.Contains("Raise max_msgs of APP/FAILED (now 1)", shown, StringComparison.Ordinal),
            () => Assert.DoesNotContain("resend", shown, StringComparison.Ordinal),
            () => Assert.Contains("stream APP/FAILED holds 1 message that is no consumer's letter", status, StringComparison.Ordinal),
            () => Assert.DoesNotContain("keys", status, StringComparison.Ordinal));

        // The advice, word for word. The letter that has waited is then stored, and dropping it asks.
        await RunAsync(status.Split('"').Single(static part => part.StartsWith("bayou stream purge", StringComparison.Ordinal))["bayou ".Length..]);
        await UntilAsync("consumer dead-letters APP/JOBS worker", "To send one again");
        await UntilAsync("cluster status", "stream APP/FAILED holds 1 dead letter");
        Assert.StartsWith("This would drop 1 dead letter", await RunAsync("consumer drop APP/JOBS worker --all", "n", 1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("stream edit ORDERS --max-msgs 5")]
    [InlineData("stream show ORDERS")]
    [InlineData("stream messages ORDERS")]
    [InlineData("consumer show ORDERS c")]
    public async Task StreamWithoutItsAccount_IsSuggested(string line)
    {
        await RunAsync("stream add APP/ORDERS");
        Assert.Contains("Did you mean APP/ORDERS?", await RunAsync(line, exitCode: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StreamWithoutItsAccount_IsSuggestedByARestore()
    {
        using var directory = new TemporaryDirectory();
        await new SampleBackup().Add(SampleBackup.Stream("APP/SAVED")).SaveAsync(directory.File("backup"), generation: null);
        Assert.Contains(
            "Did you mean APP/SAVED?", await RunAsync($"restore --from {directory.File("backup")} --stream SAVED", exitCode: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task UnknownCommand_IsBlamedBeforeItsOptions() => Assert.Matches(
        "'kv' has no command 'edit'.*bayou stream edit KV_", await RunAsync("kv edit config --max-bytes 10MB", exitCode: 2));

    [Fact]
    public async Task MissingKey_IsNotCalledDeleted()
    {
        var server = $"127.0.0.1:{site.Server.Url.Port}";
        await RunAsync("kv add config", server: server);
        Assert.StartsWith("There is no key nosuch", await RunAsync("kv delete config nosuch", server: server), StringComparison.Ordinal);
        await RunAsync("kv put config colour blue", server: server);
        Assert.StartsWith("Deleted colour", await RunAsync("kv delete config colour", server: server), StringComparison.Ordinal);
    }

    [Fact]
    public async Task UnknownAuthority_NamesTheOption()
    {
        using var directory = new TemporaryDirectory();
        using var certificates = new TestCertificates();
        var loaded = Loading.LoadArguments(
            "-a", "127.0.0.1", "-p", "-1", "-dir", directory.Path,
            "--tls", "--tlscert", certificates.CertificateFile("server"), "--tlskey", certificates.KeyFile("server"));
        await using var server = new BayouServer(Loading.Valid(loaded), loaded, NullLoggerFactory.Instance, []);
        await server.StartAsync(Cancellation);
        foreach (var line in (string[])["pub a b", "cluster status"])
        {
            Assert.Contains("--tlscacert", await RunAsync(line, exitCode: 3, server: $"tls://127.0.0.1:{server.Url.Port}"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Dashboard_SaysWhoseLoginItNeeds()
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("app:secret"u8));
        using var answer = await http.GetAsync(new Uri($"http://127.0.0.1:{site.DashboardPort}/"), Cancellation);
        Assert.Equal(401, (int)answer.StatusCode);
        Assert.Contains("user of the system account", await answer.Content.ReadAsStringAsync(Cancellation), StringComparison.Ordinal);
    }

    private async Task FillAsync(string stream)
    {
        await RunAsync($"stream add APP/{stream}");
        for (var i = 0; i < 3; i++)
        {
            await site.Client.RequestAsync(stream, Encoding.UTF8.GetBytes($"{i}"));
        }
    }

    private async Task<string> UntilAsync(string line, string text)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        limit.CancelAfter(Timeouts.Long);
        string said;
        while (!(said = await RunAsync(line)).Contains(text, StringComparison.Ordinal))
        {
            Assert.False(limit.IsCancellationRequested, said);
            await Task.Delay(TimeSpan.FromMilliseconds(200), Cancellation);
        }

        return said;
    }

    private async Task<string> RunAsync(string line, string? typed = null, int exitCode = 0, string? server = null)
    {
        await using var said = new StringWriter();
        var outside = CommandEnvironment.OfProcess() with { ReadTypedLine = typed is null ? null : _ => Task.FromResult<string?>(typed) };
        var found = await AdminCommand.RunAsync([.. line.Split(' '), "--timeout", "60", "-s", server ?? $"{site.Server.Monitoring}"], said, said, outside);
        Assert.True(found == exitCode, $"{line}: exit code {found}: {said}");
        return said.ToString();
    }

    /// <summary>A server whose clients are in the account APP.</summary>
    public sealed class Site : IAsyncLifetime
    {
        private readonly TemporaryDirectory _directory = new();
        private readonly ILoggerFactory _loggers;

        public Site() => _loggers = LoggerFactory.Create(logging => logging.AddProvider(new FakeLoggerProvider(Log)));

        public FakeLogCollector Log { get; } = new();

        public int DashboardPort { get; } = FreePort.Find();

        internal BayouServer Server { get; private set; } = null!;

        internal NatsConnection Client { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            var loaded = Loading.LoadText($$"""
                listen: "127.0.0.1:-1"
                http: "127.0.0.1:-1"
                jetstream { store_dir: '{{_directory.Path}}', max_file_store: 1TB }
                accounts { APP { jetstream: enabled, users: [ { user: app, password: secret } ] }, SYS { users: [ { user: sys, password: other } ] } }
                system_account: SYS
                no_auth_user: app
                authorization { timeout: 60 }
                bayou { dashboard: {{DashboardPort}} }
                """);
            Server = new BayouServer(Loading.Valid(loaded), loaded, _loggers, [DashboardPages.Feature]);
            await Server.StartAsync(Cancellation);
            Client = await NatsConnection.ConnectAsync(Server.Url.Port);
        }

        public async ValueTask DisposeAsync()
        {
            await Client.DisposeAsync();
            await Server.DisposeAsync();
            _loggers.Dispose();
            _directory.Dispose();
        }
    }
}
