using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Start, signals and exit of the process.</summary>
[Trait("Features", "F6")]
public sealed class LifecycleTests
{
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Ready_line_means_that_clients_can_connect()
    {
        using var directory = new TemporaryDirectory();
        await using var server = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path });
        await server.WaitForLogAsync("STREAM: Streaming Server is ready");
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("ready", "first");
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_with_jetstream_names_its_directory_without_store_dir()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        var config = (await server.GetPageAsync("varz")).GetProperty("jetstream").GetProperty("config");
        Assert.Equal(directory.Path, config.GetProperty("store_dir").GetString());
    }

    [Fact]
    public async Task Orderly_stop_ends_without_an_error_and_keeps_everything()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path });
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync("stop", 1, 10);
        }

        Assert.Equal(0, await server.StopAsync());
        Assert.DoesNotContain("Exception", server.Log, StringComparison.Ordinal);
        await using var again = await server.StartAgainAsync();
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        var reading = await StanClient.ConnectAsync(reader);
        Assert.Equal(10, (await (await reading.SubscribeAsync("stop")).TakeAsync(10)).Count);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Space_of_a_deleted_stream_is_freed_without_further_writes_and_the_log_says_how_much()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");

        // More than the cache holds, so that some are in the stream's own files. Zeros would be compressed to almost nothing.
        var payload = RandomNumberGenerator.GetBytes(1_000_000);
        await Task.WhenAll(Enumerable.Range(0, 48).Select(_ => connection.RequestAsync("S", payload)));
        await connection.AskJetStreamAsync("STREAM.DELETE.S");
        Assert.Matches(@"Freed \d+ MiB", await server.WaitForLogAsync("MiB of deleted messages"));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Orderly_stop_keeps_acknowledgements_and_answers_waiting_pull_requests_with_409()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js"] });
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            await connection.RequestAsync("$JS.API.STREAM.CREATE.S", "{\"name\":\"S\",\"subjects\":[\"s\"]}"u8);
            await connection.RequestAsync(
                "$JS.API.CONSUMER.DURABLE.CREATE.S.c", "{\"stream_name\":\"S\",\"config\":{\"durable_name\":\"c\",\"ack_policy\":\"explicit\"}}"u8);
            var inbox = connection.Subscribe(UniqueName.Inbox());
            connection.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", "{\"batch\":3}"u8, inbox.Subject);
            await connection.RequestAsync("s", "first"u8);
            await connection.RequestAsync("s", "second"u8);
            connection.Publish((await inbox.NextAsync()).ReplyTo, []);
            await inbox.NextAsync();
            await connection.RoundTripAsync();
            Assert.Equal(0, await server.StopAsync());
            Assert.StartsWith("NATS/1.0 409 Server Shutdown\r\nNats-Pending-Messages: 1\r\n", (await inbox.NextAsync()).Headers, StringComparison.Ordinal);
        }

        await using var again = await server.StartAgainAsync();
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        Assert.Contains("\"num_ack_pending\":1,", (await reader.RequestAsync("$JS.API.CONSUMER.INFO.S.c", [])).Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Stop_in_the_middle_of_the_start_is_no_failure()
    {
        using var directory = new TemporaryDirectory();
        await using var server = ServerProcess.Begin(
            new ServerLaunch { Directory = directory.Path, Flags = ["-js", "-cluster", $"nats://127.0.0.1:{FreePort.Find()}"] });
        await server.WaitForLogAsync("Starting bayou");
        Assert.True(await server.StopAsync() == 0, server.Log);
    }

    [Fact]
    public async Task Log_that_cannot_be_opened_is_said_in_one_line()
    {
        using var directory = new TemporaryDirectory();
        await using var server = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path, Flags = ["-l", directory.File("missing/log")] });
        Assert.Equal(1, await server.ExitAsync());
        Assert.Matches(@"^\[\d+\] \[FTL\] Cannot open the log: [^\n]+\n?$", server.Log);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Assembly_that_is_missing_is_not_blamed_on_the_log()
    {
        const string Missing = "Bayou.Gateway.Stan.dll";
        var installed = Path.GetDirectoryName(ServerProgram.Path)!;
        Assert.SkipUnless(File.Exists(Path.Combine(installed, Missing)), "The server is a single file.");
        using TemporaryDirectory copy = new(), directory = new();
        foreach (var file in new DirectoryInfo(installed).EnumerateFiles().Where(static file => file.Name != Missing))
        {
            file.CopyTo(copy.File(file.Name));
        }

        var program = copy.File(Path.GetFileName(ServerProgram.Path));
        await using var server = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path, Program = program });
        Assert.Equal(1, await server.ExitAsync());
        Assert.Matches(@"\[FTL\] STREAM: Failed to start: [^\n]+Bayou\.Gateway\.Stan", server.Log);
    }

    /// <summary>Shells make a program that a script starts with <c>&amp;</c> ignore the first two signals, and nohup the third.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_in_the_background_reloads_and_stops_when_told_so()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Wrapper = ["env", "--ignore-signal=INT,QUIT,HUP"] });

        await Programs.RunAsync([server.Launch.Program, "-signal", $"reload={server.ProcessId}"]);
        await server.WaitForLogAsync("Reloaded server configuration");
        await Programs.RunAsync([server.Launch.Program, "-signal", $"quit={server.ProcessId}"]);
        Assert.Equal(0, await server.ExitAsync());
        Assert.Contains("Shutting down", server.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("Exception", server.Log, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Log_file_that_was_moved_is_recreated_on_the_reopen_signal()
    {
        using var directory = new TemporaryDirectory();
        var log = directory.File("bayou.log");
        var pid = directory.File("bayou.pid");
        await using var server = ServerProcess.Begin(
            new ServerLaunch { Directory = directory.File("data"), Flags = ["-l", log, "-P", pid, "--ports_file_dir", directory.Path] });
        await WaitForTextAsync(log, "Streaming Server is ready");
        var processId = await File.ReadAllTextAsync(pid, TestContext.Current.CancellationToken);
        var ports = directory.File($"{Path.GetFileName(server.Launch.Program)}_{processId}.ports");
        Assert.Equal(
            $"{{\"nats\":[\"nats://127.0.0.1:{server.Port}\"],\"monitoring\":[\"http://127.0.0.1:{server.Launch.MonitoringPort}\"]}}",
            await File.ReadAllTextAsync(ports, TestContext.Current.CancellationToken));
        File.Move(log, log + ".1");

        await Programs.RunAsync([server.Launch.Program, "-signal", $"reopen={pid}"]);
        await WaitForTextAsync(log, "");
        await Programs.RunAsync([server.Launch.Program, "-signal", $"term={pid}"]);
        Assert.Equal(0, await server.ExitAsync());
        Assert.Contains("Shutting down", await File.ReadAllTextAsync(log, TestContext.Current.CancellationToken), StringComparison.Ordinal);
        Assert.DoesNotContain("Shutting down", await File.ReadAllTextAsync(log + ".1", TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Port_in_use_is_one_clear_error()
    {
        using var directory = new TemporaryDirectory();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        await using var server = ServerProcess.Begin(new ServerLaunch { Directory = directory.Path, Port = port });
        Assert.Equal(1, await server.ExitAsync());
        Assert.Contains($"127.0.0.1:{port}: address already in use", server.Log, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("   at ", server.Log, StringComparison.Ordinal);
        Assert.Contains($"Using data directory: {directory.Path}", server.Log, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
    }

    /// <summary>Waits until a file is there and has a text in it.</summary>
    private static async Task WaitForTextAsync(string path, string text)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (!File.Exists(path) || !(await File.ReadAllTextAsync(path, timeout.Token)).Contains(text, StringComparison.Ordinal))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), timeout.Token);
        }
    }
}
