using System.Diagnostics;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Messaging;

/// <summary>Messages from the command line, as a new user tries them.</summary>
[Trait("Stage", "extended")]
public sealed class MessagingCommandTests(MessagingServer server) : IClassFixture<MessagingServer>
{
    private const int Refused = 1;
    private const int Usage = 2;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Message_reaches_who_listens()
    {
        var subject = UniqueName.Next("greetings");
        using var listener = await ListenAsync("sub", subject + ".*", "--count", "1");
        Assert.Equal($"Published 5 bytes to {subject}.new\n", await RunAsync("pub", subject + ".new", "hello"));
        Assert.Equal($"[{subject}.new] hello\n", await listener.StandardOutput.ReadToEndAsync(Cancellation).WaitAsync(Timeouts.Long, Cancellation));
        await listener.WaitForExitAsync(Cancellation).WaitAsync(Timeouts.Long, Cancellation);
        Assert.Equal(0, listener.ExitCode);
    }

    [Fact]
    public async Task Header_may_have_any_letters()
    {
        var subject = UniqueName.Next("greetings");
        using var listener = await ListenAsync("sub", subject, "--count", "1");
        await RunAsync("pub", subject, "hello", "-H", "City:Zürich");
        var shown = await listener.StandardOutput.ReadToEndAsync(Cancellation).WaitAsync(Timeouts.Long, Cancellation);
        Assert.Contains("City: Zürich", shown, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stored_messages_are_shown_from_where_it_is_wanted()
    {
        var channel = UniqueName.Next("orders");
        foreach (var order in (string[])["one coffee", "two\nteas", "\e[2Jthree"])
        {
            await RunAsync("pub", "--channel", channel, order);
        }

        Assert.Equal(["one coffee", @"two\nteas", @"\u001b[2Jthree"], Payloads(await RunAsync("channel", "show", channel)));
        Assert.Equal([@"\u001b[2Jthree"], Payloads(await RunAsync("channel", "show", channel, "--last", "1")));
        Assert.Equal([@"two\nteas", @"\u001b[2Jthree"], Payloads(await RunAsync("channel", "show", channel, "--from", "2")));
        Assert.Equal(3, Payloads(await RunAsync("channel", "show", channel, "--since", "1h")).Length);
        Assert.Contains("no such messages", await RunAsync("channel", "show", channel, "--from", "4"), StringComparison.Ordinal);
        Assert.Contains("For JSON: bayou channel search", await RunAsync("channel", "show", channel, "--json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_works_as_a_word_for_itself_and_for_a_command()
    {
        Assert.Equal(await Programs.RunAsync([ServerProgram.Path, "-h"]), await Programs.RunAsync([ServerProgram.Path, "help", "help"]));
        Assert.Matches(@"--count <count> +Number of messages after which the command ends\s+--", await Programs.RunAsync([ServerProgram.Path, "help", "sub"]));
    }

    [Fact]
    public async Task Durable_goes_on_where_it_was()
    {
        var channel = UniqueName.Next("orders");
        string[] command = ["sub", "--channel", channel, "--durable", "the bills", "--from-start", "--count", "1"];
        await RunAsync("pub", "--channel", channel, "one");
        await RunAsync("pub", "--channel", channel, "two");
        Assert.EndsWith("] one", (await RunAsync(command)).Split('\n')[0], StringComparison.Ordinal);
        Assert.EndsWith("] two", (await RunAsync(command)).Split('\n')[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Durable_with_a_count_uses_up_no_delivery_of_a_message_that_it_does_not_show()
    {
        var channel = "once." + UniqueName.Next("orders");
        foreach (var order in (string[])["one", "two", "three", "four"])
        {
            await RunAsync("pub", "--channel", channel, order);
        }

        string[] command = ["sub", "--channel", channel, "--durable", "d", "--client", UniqueName.Next("c"), "--from-start", "--count"];
        Assert.EndsWith("] two", (await RunAsync([.. command, "2"])).Split('\n')[1], StringComparison.Ordinal);
        await RunAsync("pub", "--channel", channel, "five");
        Assert.EndsWith("] three", (await RunAsync([.. command, "1"])).Split('\n')[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Channel_that_does_not_exist_is_said_and_not_made()
    {
        var channel = UniqueName.Next("ordres");
        for (var time = 0; time < 2; time++)
        {
            Assert.Equal(
                (Refused, $"There is no channel {channel}. For a stream of JetStream: bayou stream messages\n"), await TryAsync("channel", "show", channel));
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Key_keeps_its_values()
    {
        var bucket = UniqueName.Next("config");
        await RunAsync("kv", "add", bucket, "--history", "2", "--ttl", "90m");
        foreach (var value in (string[])["red", "green", "blue\n"])
        {
            await RunAsync("kv", "put", bucket, "colour", value);
        }

        Assert.Equal("blue\n", await RunAsync("kv", "get", bucket, "colour"));
        Assert.Equal(["green", @"blue\n"], Payloads(await RunAsync("kv", "history", bucket, "colour")));
        Assert.Equal("colour\n", await RunAsync("kv", "list", bucket));
        await RunAsync("kv", "delete", bucket, "colour");
        Assert.Equal((Refused, $"There is no key colour in bucket {bucket}.\n"), await TryAsync("kv", "get", bucket, "colour"));
    }

    [Fact]
    public async Task File_comes_back_from_an_object_store()
    {
        var store = UniqueName.Next("files");
        await RunAsync("object", "add", store);
        await RunAsync("object", "put", store, server.File, "--name", "settings");
        Assert.Contains("settings", await RunAsync("object", "list", store), StringComparison.Ordinal);
        Assert.Equal(await File.ReadAllTextAsync(server.File, Cancellation), await RunAsync("object", "get", store, "settings"));
    }

    [Theory]
    [InlineData("bucket", "kv", "list")]
    [InlineData("bucket", "kv", "get", "key")]
    [InlineData("object store", "object", "list")]
    [InlineData("object store", "object", "get", "name")]
    public async Task Missing_store_is_called_by_its_name(string kind, string command, string verb, params string[] rest) =>
        Assert.Equal((Refused, $"There is no {kind} nowhere.\n"), await TryAsync([command, verb, "nowhere", .. rest]));

    [Fact]
    public async Task Server_without_JetStream_is_said()
    {
        using var directory = new TemporaryDirectory();
        await using var plain = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path });
        (var exitCode, var output) = await Programs.TryAsync([ServerProgram.Path, "kv", "list", "-s", $"127.0.0.1:{plain.Port}"]);
        Assert.Equal(Refused, exitCode);
        Assert.StartsWith("JetStream is not enabled", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_without_responders_fails_and_says_so() =>
        Assert.Equal((Refused, "No responders on nobody.\n"), await TryAsync("req", "nobody", "hello?"));

    [Theory, InlineData("$JS.API.STREAM.INFO.none", 0), InlineData("$JS.API.STREAM.INFO.none --fail", Refused), InlineData("$JS.API.INFO --fail", 0)]
    public async Task Error_in_an_answer_is_a_failure_if_that_is_asked_for(string words, int exitCode) =>
        Assert.Equal(exitCode, (await TryAsync(["req", .. words.Split(' '), ""])).ExitCode);

    [Theory, InlineData("kv"), InlineData("object")]
    public async Task Account_in_the_name_of_a_store_is_explained(string command) =>
        Assert.Contains("log in as a user of the account", (await TryAsync(command, "list", "APP/config")).Output, StringComparison.Ordinal);

    [Fact]
    public async Task Missing_login_is_said()
    {
        (var exitCode, var output) = await Programs.TryAsync([ServerProgram.Path, "pub", "a", "b", "-s", server.UrlWithoutLogin]);
        Assert.Equal(Refused, exitCode);
        Assert.Contains("authorization violation", output, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Selected_context_of_nats_gives_server_and_login_but_not_to_another_server()
    {
        using var directory = new TemporaryDirectory();
        Directory.CreateDirectory(directory.File("nats/context"));
        await File.WriteAllTextAsync(directory.File("nats/context.txt"), "shop\n", Cancellation);
        await File.WriteAllTextAsync(
            directory.File("nats/context/shop.json"),
            $$"""{ "url": "{{server.UrlWithoutLogin}}", "user": "ada", "password": "p@ss#w/o:rd", "token": "", "creds": "", "color_scheme": "" }""",
            Cancellation);
        string[] publish = ["env", $"XDG_CONFIG_HOME={directory.Path}", ServerProgram.Path, "pub", "a", "b"];
        Assert.Equal((0, "Published 1 bytes to a\n"), await Programs.TryAsync(publish));
        Assert.Equal(Refused, (await Programs.TryAsync([.. publish, "-s", server.UrlWithoutLogin])).ExitCode);
        Assert.StartsWith("There is no context other", (await Programs.TryAsync([.. publish, "--context", "other"])).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pub", "'pub' needs <subject>")]
    [InlineData("stream lsit", "did you mean list?")]
    [InlineData("consumer list --srot lag", "did you mean --sort?")]
    [InlineData("publish a b", "did you mean pub?")]
    [InlineData("pub a b -s http://127.0.0.1:1", "needs the client port")]
    [InlineData("stream list -s mqtt://127.0.0.1:1", "is no address")]
    public async Task Slip_on_the_command_line_is_named(string line, string expected)
    {
        var (exitCode, output) = await Programs.TryAsync([ServerProgram.Path, .. line.Split(' ')]);
        Assert.Equal(Usage, exitCode);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bayou str", "stream")]
    [InlineData("bayou consumer p", "pause")]
    [InlineData("bayou stream list --sort m", "max_lag messages")]
    [InlineData("bayou pub --cr", "--creds")]
    public async Task Bash_completes(string line, string expected) => Assert.Equal(expected + "\n", await Programs.RunAsync(
    [
        "bash", "-c", """bayou() { "$0" "$@"; }; eval "$(bayou completion bash)"; COMP_LINE=$1 COMP_POINT=${#1} _bayou; echo "${COMPREPLY[*]}" """,
        ServerProgram.Path, line,
    ]));

    private static string[] Payloads(string lines) =>
        [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split("] ", 2)[1])];

    private Task<string> RunAsync(params IEnumerable<string> command) => Programs.RunAsync([ServerProgram.Path, .. command, "-s", server.Url]);

    private Task<(int ExitCode, string Output)> TryAsync(params IEnumerable<string> command) =>
        Programs.TryAsync([ServerProgram.Path, .. command, "-s", server.Url]);

    /// <summary>Starts a subscriber, and returns once it listens.</summary>
    private async Task<Process> ListenAsync(params IEnumerable<string> command)
    {
        var process = Process.Start(new ProcessStartInfo(ServerProgram.Path, [.. command, "-s", server.Url])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        })!;
        Assert.StartsWith("Listening to ", await process.StandardError.ReadLineAsync().WaitAsync(Timeouts.Long), StringComparison.Ordinal);
        return process;
    }
}
