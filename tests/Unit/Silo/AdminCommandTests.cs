using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Bayou.Hosting.Configuration.CommandLine;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.Silo.Commands;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary><c>bayou cluster</c> and <c>bayou channel</c> without a server: the command line, and the output for an answer.</summary>
public sealed class AdminCommandTests
{
    [Theory]
    [InlineData("cluster status", true)]
    [InlineData("cluster", true)]
    [InlineData("channel list", true)]
    [InlineData("mirror status", true)]
    [InlineData("pub orders", true)]
    [InlineData("sub orders", true)]
    [InlineData("req orders", true)]
    [InlineData("-c cluster", false)]
    [InlineData("", false)]
    public void OnlyTheFirstWord_SaysThatItIsForRunningServers(string line, bool isHandled) =>
        Assert.Equal(isHandled, AdminCommand.Handles(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

    [Fact]
    public void EveryCommand_IsInTheHelpOfTheProgram() => Assert.All(
        AdminCommand.Create(TextWriter.Null, TextWriter.Null).Subcommands.Select(static command => command.Name),
        static name => Assert.Contains($" bayou {name} ", HelpText.Usage, StringComparison.Ordinal));

    [Fact]
    public void NameThatCommandsATerminal_IsEscaped()
    {
        const string Name = "a\e[2J\nb";
        object channel = new { name = Name, channel = Name, members = new[] { new { client_id = Name } } };
        object[] all = [channel];
        var page = JsonSerializer.SerializeToElement(new { channels = all, subscriptions = all, unanswered = Array.Empty<string>() });
        Assert.Contains("\na\\u001b[2J\\nb ", ChannelTables.Channels(page), StringComparison.Ordinal);
        Assert.Equal(3, ChannelTables.Subscriptions(page).Split("a\\u001b[2J\\nb").Length);
    }

    [Theory]
    [InlineData("cluster")]
    [InlineData("cluster dance")]
    [InlineData("cluster drain")]
    [InlineData("cluster status --server nats://no:where:")]
    [InlineData("cluster groups --state sad")]
    [InlineData("cluster remove a --timeout soon")]
    [InlineData("channel")]
    [InlineData("channel purge")]
    [InlineData("channel purge orders --keep -1")]
    [InlineData("channel purge orders --before many")]
    [InlineData("channel delete-durable orders")]
    [InlineData("channel subscriptions --state sad")]
    [InlineData("channel show")]
    [InlineData("channel show orders --since yesterday-ish")]
    [InlineData("channel show orders --from 3 --last 2")]
    [InlineData("pub")]
    [InlineData("sub orders --durable bills")]
    [InlineData("sub orders --from-start")]
    [InlineData("req orders --timeout soon")]
    [InlineData("pub orders x -s no:such:place:1")]
    [InlineData("pub orders --chanel")]
    [InlineData("pub orders -chanel")]
    [InlineData("pub orders x -H colour -s nats://127.0.0.1:1")]
    [InlineData("pub orders x -H a:b --channel -s nats://127.0.0.1:1")]
    public async Task LineThatMakesNoSense_EndsWith2(string line) => Assert.Equal(AdminExitCode.Usage, (await RunAsync(line)).ExitCode);

    [Theory]
    [InlineData("cluster --help", "transfer")]
    [InlineData("cluster remove --help", "--dry-run")]
    [InlineData("channel --help", "delete-durable")]
    [InlineData("channel purge --help", "--keep")]
    [InlineData("channel show --help", "--since")]
    [InlineData("sub --help", "--from-start")]
    public async Task Help_NamesWhatThereIs(string line, string text)
    {
        var (exitCode, output) = await RunAsync(line);
        Assert.Equal(AdminExitCode.Done, exitCode);
        Assert.Contains(text, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("channel list --colour")]
    [InlineData("pub")]
    [InlineData("sub orders --colour red")]
    public async Task Mistake_GetsOneLine(string line)
    {
        var (_, output) = await RunAsync(line);
        Assert.Single(output.TrimEnd().Split('\n'));
        Assert.DoesNotContain("  ", output.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
        Assert.Matches("'(--colour|pub)'", output.TrimEnd().Split('\n')[^1]);
    }

    [Theory]
    [InlineData("cluster status --server http://127.0.0.1:1")]
    [InlineData("pub orders x --server nats://127.0.0.1:1")]
    public async Task ServerThatDoesNotAnswer_EndsWith3(string line) => Assert.Equal(AdminExitCode.Unavailable, (await RunAsync(line)).ExitCode);

    [Theory]
    [InlineData("stream list", "http", "No answer within 600 seconds.\n")]
    [InlineData("cluster drain a", "http", "No answer within 600 seconds.\n")]
    [InlineData("cluster remove a --yes", "http", "No answer within 600 seconds.\n")]
    [InlineData("stream list", "nats", "No answer within 600 seconds. If this is a monitoring port, write http://")]
    public async Task ServerThatStaysSilent_IsReportedWithTheTimeWaited(string line, string scheme, string expected)
    {
        using var silent = new TcpListener(IPAddress.Loopback, port: 0);
        silent.Start();
        using var output = new StringWriter { NewLine = "\n" };
        var (time, server) = (new FakeTimeProvider(), $"{scheme}://{silent.LocalEndpoint}");
        var running = AdminCommand.RunAsync(
            [.. line.Split(' '), "--server", server, "--timeout", "600"], output, output, CommandEnvironment.OfProcess() with { Time = time });
        using var accepted = await silent.AcceptSocketAsync(TestContext.Current.CancellationToken);

        time.Advance(TimeSpan.FromSeconds(600));
        Assert.Equal(AdminExitCode.Unavailable, await running);
        Assert.Contains(expected, output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ServerThatGreetsAndStaysSilent_IsTakenForANatsServer()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var silent = new TcpListener(IPAddress.Loopback, port: 0);
        silent.Start();
        using var output = new StringWriter();
        var time = new FakeTimeProvider();
        string[] line = ["stream", "list", "--server", $"nats://{silent.LocalEndpoint}", "--timeout", "600"];
        var running = AdminCommand.RunAsync(line, output, output, CommandEnvironment.OfProcess() with { Time = time });
        using var accepted = await silent.AcceptSocketAsync(cancellation);
        await accepted.SendAsync("INFO {\"server_id\":\"S\",\"max_payload\":1048576}\r\n"u8.ToArray(), cancellation);

        // The command sends its CONNECT once it has read the greeting.
        await accepted.ReceiveAsync(new byte[1], cancellation);
        time.Advance(TimeSpan.FromSeconds(600));
        Assert.Equal(AdminExitCode.Unavailable, await running);
        Assert.Contains("No answer within 600 seconds. A nats-server does not answer this command.", output.ToString(), StringComparison.Ordinal);
    }

    [Theory, InlineData(404, "no such page"), InlineData(500, "failed with status 500")]
    public async Task AnswerWithoutJson_IsExplainedByItsStatus(int status, string expected)
    {
        using var server = new TcpListener(IPAddress.Loopback, port: 0);
        server.Start();
        var running = RunAsync($"stream list --server http://{server.LocalEndpoint}");
        using var accepted = await server.AcceptSocketAsync(TestContext.Current.CancellationToken);
        await accepted.ReceiveAsync(new byte[1], TestContext.Current.CancellationToken);
        await accepted.SendAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {status} No\r\nContent-Length: 0\r\n\r\n"), TestContext.Current.CancellationToken);
        Assert.Contains(expected, (await running).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ServerWithoutMonitoringPort_IsToldHowToHaveOne() =>
        Assert.Contains("-m 8222", (await RunAsync("cluster status --server http://127.0.0.1:1")).Text, StringComparison.Ordinal);

    [Fact]
    public void Groups_AreOneLineEach()
    {
        var page = JsonElement.Parse("""
            {"count": 2, "total": 2, "unanswered": ["c"], "groups": [
              {"group": 0, "leader": "a", "term": 2, "quorum": true, "under_replicated": false, "moving": false, "damaged": false,
               "replicas": [{"node_id": "a", "state": "ok", "leader": true, "lag": 0}]},
              {"group": 3, "channel": "orders", "quorum": false, "under_replicated": true, "moving": true, "damaged": false,
               "replicas": [{"node_id": "a", "state": "down", "leader": false}, {"node_id": "d", "state": "learning", "leader": false, "lag": 12}]}]}
            """);
        Assert.Equal(
            """
            GROUP  NAME        LEADER  TERM  QUORUM  REPLICAS
            0      (metadata)  a       2     yes     a*
            3      orders      -       -     NO      a(down) d(learning,12)  under-replicated, moving

            2 of 2 groups. In brackets: what a replica is, and how many entries it lacks
            Not complete: no answer from c

            """,
            AdminTables.Groups(page));
    }

    [Fact]
    public void Subscriptions_AreOneLineEach()
    {
        var page = JsonElement.Parse("""
            {"count": 1, "total": 3, "unanswered": [], "subscriptions": [
              {"channel": "orders", "durable_name": "work", "state": "offline", "last_sent": 4, "lag": 6, "pending": 2, "members": [{"client_id": "ann"}]},
              {"channel": "orders", "queue_group": "workers", "state": "active", "last_sent": 10, "lag": 0, "pending": 0,
               "members": [{"client_id": "ann"}, {"client_id": "bob"}]}]}
            """);
        Assert.Equal(
            """
            CHANNEL  DURABLE  QUEUE GROUP  STATE    LAST SENT  LAG  PENDING  CLIENTS
            orders   work     -            offline  4          6    2        ann
            orders   -        workers      active   10         0    0        ann bob

            1 of 3 channels with subscriptions. Lag: messages not sent yet; pending: sent and not acknowledged

            """,
            ChannelTables.Subscriptions(page));
    }

    [Fact]
    public void MirroredChannels_AreOneLineEach() => Assert.Equal(
        """
        CHANNEL     STAGE     LAST HERE  LAST THERE  LAG
        orders.new  copying   10         12          2
        orders.old  finished  7          -           -

        Nobody answers.

        """,
        MirrorCommand.Channels(JsonElement.Parse("""
            {"problem": "Nobody answers.", "channels": [
              {"name": "orders.new", "stage": "copying", "last_seq": 10, "source_last_seq": 12, "lag": 2},
              {"name": "orders.old", "stage": "finished", "last_seq": 7}]}
            """)));

    [Theory]
    [InlineData(HttpStatusCode.NotFound, "force", "force")]
    [InlineData(HttpStatusCode.Conflict, "force", "--force")]
    [InlineData(HttpStatusCode.BadRequest, "client_id", "--client")]
    public void Refusal_SaysWhatIsAllowedAsItIsTyped(HttpStatusCode status, string name, string typed) => Assert.Equal(
        $"No.\nAllowed: {typed}, b\n",
        AdminTables.Refusal(new AdminAnswer(status, "", JsonElement.Parse($$"""{"error": "No.", "allowed": ["{{name}}", "b"]}"""))));

    [Fact]
    public void Moves_AreATable() => Assert.Equal(
        """
        Dry run, nothing is changed. It goes.
        Warning: Mind the gap.

        GROUP  NAME        FROM  TO
        0      (metadata)  a     -
        3      orders      a     d

        """,
        AdminTables.Action(JsonElement.Parse("""
            {"message": "It goes.", "changed": true, "dry_run": true, "warnings": ["Mind the gap."],
             "moves": [{"group": 0, "from": "a"}, {"group": 3, "channel": "orders", "from": "a", "to": "d"}]}
            """)));

    [Theory]
    [InlineData(2, false, false)]
    [InlineData(0, true, false)]
    [InlineData(0, false, true)]
    public void NodeIsDrained_WhenItLeadsNothing(int leaders, bool leadsMetadata, bool isDrained) => Assert.Equal(isDrained, AdminWait.IsDrained(
        JsonElement.Parse($$"""{"silos": [{"node_id": "a", "leaders": {{leaders}}, "metadata_leader": {{(leadsMetadata ? "true" : "false")}}}]}"""), "a"));

    [Theory]
    [InlineData("a", 1, false)]
    [InlineData("a", 4, true)]
    [InlineData("b", 2, true)]
    public void NodeIsRemoved_AlsoWhenANewServerHasTakenItsName(string listed, int number, bool isRemoved) => Assert.Equal(isRemoved, AdminWait.IsRemoved(
        JsonElement.Parse($$"""{"silos": [{"node_id": "{{listed}}", "number": {{number}}}]}"""), "a", former: 1));

    private static async Task<(int ExitCode, string Text)> RunAsync(string line)
    {
        using var output = new StringWriter();
        var exitCode = await AdminCommand.RunAsync(line.Split(' '), output, output);
        return (exitCode, output.ToString());
    }
}
