using System.Net;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The requests that commands send, to a monitoring port that is only a handler.</summary>
public sealed class AdminRequestTests
{
    private const string Done = """{"message": "It goes.", "dry_run": false, "warnings": []}""";

    private readonly List<JsonNode> _posted = [];
    private string _answer = Done;

    [Theory]
    [InlineData("stream rm A", "y", 0, "dry real")]
    [InlineData("stream purge A", "", 1, "dry")]
    [InlineData("consumer rm A b", "no", 1, "dry")]
    [InlineData("channel delete a", "n", 1, "dry")]
    [InlineData("stream rm A --yes", "n", 0, "real")]
    [InlineData("stream rm A --dry-run", "y", 0, "dry")]
    [InlineData("stream rm A", null, 0, "real")]
    public async Task Deletion_AsksFirstAtATerminal(string line, string? typed, int exitCode, string runs)
    {
        Assert.Equal(exitCode, (await RunAsync(line, page: "{}", typed)).ExitCode);
        Assert.Equal(runs, string.Join(' ', _posted.Select(static body => (bool?)body["dry_run"] == true ? "dry" : "real")));
    }

    [Theory]
    [InlineData("cluster remove c", "n", true, 1, "dry")]
    [InlineData("cluster remove c --no-wait", "n", true, 1, "dry")]
    [InlineData("cluster remove c", "y", true, 0, "dry real")]
    [InlineData("cluster remove c", "n", false, 0, "dry real")]
    [InlineData("cluster remove c --yes", "n", true, 0, "real")]
    [InlineData("cluster remove c", null, true, 0, "real")]
    public async Task RemovalOfAServer_AsksAtATerminalIfSomethingIsLost(string line, string? typed, bool loses, int exitCode, string runs)
    {
        _answer = loses ? Done.Replace("[]", """["c has the only copy of stream S."]""", StringComparison.Ordinal) : Done;
        Assert.Equal(exitCode, (await RunAsync(line, """{"node_id": "a", "formed": true, "silos": []}""", typed)).ExitCode);
        Assert.Equal(runs, string.Join(' ', _posted.Select(static body => (bool?)body["dry_run"] == true ? "dry" : "real")));
    }

    [Fact]
    public async Task WrongChoice_GetsOneLine()
    {
        var (exitCode, text) = await RunAsync("stream add A --retention work", page: "{}");
        Assert.Equal(2, exitCode);
        Assert.Contains("workqueue", Assert.Single(text.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task OrderOfAConsumer_KeepsItsOtherMetadata()
    {
        await RunAsync("consumer edit A b --order-by tokens:2 --dead-letters DEAD", """{"info": {"config": {"metadata": {"owner": "ann"}}}}""");
        Assert.Equal(
            """{"owner":"ann","bayou.order_by":"tokens:2","bayou.dead_letters":"DEAD"}""", Assert.Single(_posted)["config"]!["metadata"]!.ToJsonString());
    }

    [Theory]
    [InlineData(""", "troubles": [{"problem": "the hub is away", "advice": "start it", "servers": ["b"]}]""", "- on b: the hub is away\n  To do: start it\n")]
    [InlineData(""", "troubles": []""", "Last backup of everything: none\nAll well.\n")]
    [InlineData("", "--state under_replicated\" for these groups and their servers\n")]
    public async Task Status_EndsWithTroublesAndWhatToDo(string troubles, string end)
    {
        var (_, text) = await RunAsync("cluster status", $$"""
            {"formed": true, "node_id": "a", "silos": [], "unanswered": [], "groups": {"without_quorum": 0, "under_replicated": 2, "damaged": 0} {{troubles}} }
            """);
        Assert.EndsWith(end, text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(HttpRequestError.ConnectionError, 1)]
    [InlineData(HttpRequestError.ResponseEnded, 0)]
    public async Task LocalServer_IsAskedAtItsClientPortOnlyIfNothingWasSent(HttpRequestError error, int requests)
    {
        var (closed, open) = (new Handler(_ => throw new HttpRequestException(error)), new Handler(request => AnswerAsync(request, static () => "{}")));
        var address = new Uri("http://127.0.0.1:1");
        using var local = new LocalConnection(new MonitoringPortConnection(address, closed), () => new MonitoringPortConnection(address, open));
        var failure = await Record.ExceptionAsync(() => local.SendAsync(Operations.DeleteStream, "{}", TestContext.Current.CancellationToken));
        Assert.Equal((requests, requests == 0), (_posted.Count, failure is HttpRequestException));
    }

    /// <summary>The server answers that it is busy, then with a page that proves nothing, or not at all, and then that it is done.</summary>
    [Theory]
    [InlineData("drain a", """{"silos": [{"node_id": "a", "leaders": 1, "movable_leaders": 1, "only_replicas": 1, "metadata_leader": false}]}""")]
    [InlineData("drain a", """{"node_id": "b", "unanswered": ["a"], "silos": [{"node_id": "a", "leaders": 0, "metadata_leader": false}]}""")]
    [InlineData("drain a", """{"formed": false}""")]
    [InlineData("drain a", null)]
    [InlineData("add a", null)]
    [InlineData("balance", """{"formed": false}""")]
    [InlineData("remove a", """{"node_id": "b", "formed": false}""")]
    public async Task ChangeOfTheCluster_IsAwaitedUntilItIsSeenToBeDone(string line, string? doubtful)
    {
        const string Busy = """{"silos": [{"node_id": "a", "number": 1, "leaders": 1, "metadata_leader": true}], "groups": {"moving": 1}}""";
        var pages = new Queue<string?>([Busy, doubtful, "{}"]);
        var (exitCode, _) = await RunAsync($"cluster {line}", () =>
        {
            var page = JsonNode.Parse("""{"node_id": "a", "formed": true, "silos": [], "unanswered": [], "groups": {"moving": 0}}""")!;
            foreach (var (name, value) in JsonNode.Parse(pages.Dequeue() ?? throw new HttpRequestException())!.AsObject())
            {
                page[name] = value!.DeepClone();
            }

            return page.ToJsonString();
        });
        Assert.Equal((0, 0), (exitCode, pages.Count));
    }

    private Task<(int ExitCode, string Text)> RunAsync(string line, string page, string? typed = null) => RunAsync(line, () => page, typed);

    private async Task<(int ExitCode, string Text)> RunAsync(string line, Func<string> page, string? typed = null)
    {
        using var output = new StringWriter();
        var outside = CommandEnvironment.OfProcess() with
        {
            CreateHttpHandler = () => new Handler(request => AnswerAsync(request, page)),
            ReadTypedLine = typed is null ? null : _ => Task.FromResult<string?>(typed),
        };
        return (await AdminCommand.RunAsync([.. line.Split(' '), "-s", "http://127.0.0.1:1"], output, output, outside), output.ToString());
    }

    private async Task<string> AnswerAsync(HttpRequestMessage request, Func<string> page)
    {
        if (request.Content is null)
        {
            return page();
        }

        _posted.Add(JsonNode.Parse(await request.Content.ReadAsStringAsync(TestContext.Current.CancellationToken))!);
        return _answer;
    }

    private sealed class Handler(Func<HttpRequestMessage, Task<string>> answer) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            new(HttpStatusCode.OK) { Content = new StringContent(await answer(request)) };
    }
}
