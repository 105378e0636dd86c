using System.Net;
using System.Net.Sockets;
using Bayou.ProcessTests.Importing;
using Bayou.ProcessTests.Tracing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Bayou is started on the directory of one nats-server.</summary>
public sealed class TakeoverTests
{
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Running_nats_server_is_refused_and_later_writes_are_never_merged()
    {
        using var site = new Site();
        await using (var nats = await FillAsync(site, count: 3))
        {
            await using var early = site.BeginBayou();
            Assert.Equal(1, await early.ExitAsync());
            Assert.Contains($"nats-server is still running on {site.Store}/jetstream, as process {nats.ProcessId}", early.Log, StringComparison.Ordinal);
        }

        var dry = await ImportAsync(site, "--dry-run");
        Assert.Contains("Stream $G > ORDERS: 3 messages up to sequence 3", dry.Output, StringComparison.Ordinal);
        Assert.Equal(["jetstream"], Directory.GetFileSystemEntries(site.Store).Select(Path.GetFileName));
        Assert.Equal(0, (await ImportAsync(site)).ExitCode);
        Assert.Contains("has a store of Bayou already", (await ImportAsync(site)).Error, StringComparison.Ordinal);

        await (await FillAsync(site, count: 2)).DisposeAsync();
        Assert.Contains("nats-server has written there since", await WrongDataTests.RefusalOfAsync(site.Launch), StringComparison.Ordinal);

        // The store of an earlier release goes on.
        File.Delete(Path.Combine(site.Store, "CREATED"));
        await using var bayou = await site.StartBayouAsync();
        Assert.Contains("nats-server has written there since they were taken over", bayou.Log, StringComparison.Ordinal);
        Assert.Contains($"bayou import --from {site.Store} -dir NEW", bayou.Log, StringComparison.Ordinal);
        Assert.Equal(3, await CountAsync(site));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Damaged_key_file_of_one_stream_can_be_skipped_and_a_wrong_key_cannot()
    {
        using var site = new Site("key: \"the first secret\"");
        await using (var nats = await FillAsync(site, count: 3))
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await client.CreateStreamAsync("BROKEN");
        }

        await File.WriteAllBytesAsync(site.FileOf("BROKEN", "meta.key"), new byte[72], TestContext.Current.CancellationToken);
        Assert.Equal(1, (await ImportAsync(site, "--dry-run")).ExitCode);
        Assert.Contains("Stream $G > ORDERS: 3 messages", (await ImportAsync(site, "--dry-run", "--skip-damaged")).Output, StringComparison.Ordinal);

        File.Delete(site.FileOf("ORDERS", "msgs/1.key"));
        Assert.Contains("1.blk", (await ImportAsync(site, "--dry-run", "--skip-damaged")).Output, StringComparison.Ordinal);

        site.Configure("key: \"another secret\"");
        Assert.Contains("is encrypted with another key", (await ImportAsync(site, "--dry-run", "--skip-damaged")).Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Ack_floor_stays_before_a_delivery_that_later_acks_have_passed()
    {
        using var site = new Site();
        await using (var nats = await FillAsync(site, count: 5))
        {
            await using var worker = await NatsConnection.ConnectAsync(site.Port);
            await worker.CreateConsumerAsync("ORDERS", "billing", ""","ack_policy":"explicit" """);
            foreach (var delivery in (await worker.PullAsync("ORDERS", "billing", 5)).Where(static (_, place) => place != 1))
            {
                await worker.AnswerAsync(delivery, "+ACK");
            }

            await nats.StopAsync();
        }

        await using var bayou = await site.StartBayouAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        var floor = (await client.AskJetStreamAsync("CONSUMER.INFO.ORDERS.billing")).GetProperty("ack_floor");
        Assert.Equal((1, 1), (floor.Number("consumer_seq"), floor.Number("stream_seq")));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Any_port_in_use_stops_a_start_before_its_takeover()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 1)).DisposeAsync();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        site.Configure(more: $$"""websocket { listen: "{{taken.LocalEndpoint}}", no_tls: true }""");

        Assert.Contains("Address already in use", await WrongDataTests.RefusalOfAsync(site.Launch), StringComparison.Ordinal);
        Assert.Equal(["jetstream"], Directory.GetFileSystemEntries(site.Store).Select(Path.GetFileName));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Start_that_fails_after_its_takeover_leaves_no_store_and_the_next_one_has_the_later_messages()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 1)).DisposeAsync();
        site.Configure(more: $"ports_file_dir: \"{site.Store}/missing\"");
        await using (var failed = site.BeginBayou())
        {
            Assert.Equal(1, await failed.ExitAsync());
            Assert.Contains("Took over 1 streams", failed.Log, StringComparison.Ordinal);
            Assert.Contains($"{site.Store}/missing/", failed.Log, StringComparison.Ordinal);
            Assert.Equal(["jetstream"], Directory.GetFileSystemEntries(site.Store).Select(Path.GetFileName));
        }

        site.Configure();
        await (await FillAsync(site, count: 2)).DisposeAsync();
        await using var bayou = await site.StartBayouAsync();
        Assert.Equal(3, await CountAsync(site));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Standby_takes_over_when_the_server_that_had_the_directory_has_made_no_store()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 3)).DisposeAsync();
        site.Configure(more: "streaming { ft_group: pair }");
        await using var held = File.Open(Path.Combine(site.Store, "LOCK"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
        await using var standby = site.BeginBayou();
        await standby.WaitForLogAsync("Standby of group pair");

        await held.DisposeAsync();
        await standby.WaitForLogAsync("Streaming Server is ready");
        Assert.Equal(3, await CountAsync(site));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Reload_during_a_takeover_is_applied_when_the_server_starts()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 1)).DisposeAsync();
        site.Configure(more: "streaming { ft_group: pair }");
        await using var held = File.Open(Path.Combine(site.Store, "LOCK"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
        await using var standby = site.BeginBayou();
        await standby.WaitForLogAsync("Standby of group pair");
        site.Configure(more: "streaming { ft_group: pair }, authorization { user: bob, password: bob }");
        standby.Reload();

        await held.DisposeAsync();
        await standby.WaitForLogAsync("Streaming Server is ready");
        await standby.WaitForLogAsync("Reloaded server configuration");
        await Assert.ThrowsAnyAsync<IOException>(() => NatsConnection.ConnectAsync(site.Port, user: "ann"));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Reload_during_a_takeover_moves_the_ports_file_and_the_pid_file()
    {
        using var site = new Site();
        using var before = new TemporaryDirectory();
        using var after = new TemporaryDirectory();
        await (await FillAsync(site, count: 1)).DisposeAsync();
        Configure(before);
        await using var held = File.Open(Path.Combine(site.Store, "LOCK"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
        await using var standby = site.BeginBayou();
        await standby.WaitForLogAsync("Standby of group pair");
        Configure(after);
        standby.Reload();

        await held.DisposeAsync();
        await standby.WaitForLogAsync("Streaming Server is ready");
        Assert.Contains("Reloaded", await standby.WaitForLogAsync("server configuration"), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(before.Path, "*.ports"));
        Assert.Equal([".pid", ".ports"], Directory.GetFiles(after.Path).Select(Path.GetExtension).Order(StringComparer.Ordinal));

        void Configure(TemporaryDirectory files) =>
            site.Configure(more: $"streaming {{ ft_group: pair }}, ports_file_dir: '{files.Path}', pid_file: '{files.File("server.pid")}'");
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Takeover_whose_note_cannot_be_synced_leaves_no_store()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 1)).DisposeAsync();
        var note = Path.Combine(site.Store, "import.partial", "TAKEOVER");

        var (exitCode, output) = await Strace.RunWithFailingSyncsOfAsync(note, "import", "--from", site.Store, "-c", site.Configuration);

        Assert.True(exitCode == 1, output);
        Assert.Contains($"sync of {note} failed", output, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(site.Store, "IDENT.*"));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Running_nats_server_is_seen_through_a_symbolic_link()
    {
        using var site = new Site();
        await using var nats = await FillAsync(site, count: 1);
        var link = Directory.CreateSymbolicLink(site.Store + ".link", site.Store).FullName;
        var refused = await ImportProcess.RunAsync(key: null, ["--from", link, "-c", site.Configuration]);
        Assert.Contains($"as process {nats.ProcessId}", refused.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Dry_run_beside_the_running_nats_server_gives_the_report_of_the_takeover()
    {
        const string Had = "Stream $G > ORDERS: nats-server had 3 messages up to sequence 3, consumers: 0. Bayou";
        using var site = new Site();
        await using (var nats = await FillAsync(site, count: 3))
        {
            var dry = await ImportAsync(site, "--dry-run");
            Assert.Equal(0, dry.ExitCode);
            Assert.Contains($"as process {nats.ProcessId}", dry.Output, StringComparison.Ordinal);
            Assert.Contains($"{Had} would have 3 up to sequence 3, consumers: 0\n", dry.Output, StringComparison.Ordinal);
        }

        Assert.Contains($"{Had} has 3 up to sequence 3, consumers: 0\n", (await ImportAsync(site)).Output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Damage_is_named_and_refused_until_it_is_skipped()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 10)).DisposeAsync();
        var block = await File.ReadAllBytesAsync(site.FileOf("ORDERS", "msgs/1.blk"), TestContext.Current.CancellationToken);
        block[(block.Length / 2) - 10] ^= 1;

        // The half record at the end is what a kill leaves, and no damage.
        await File.WriteAllBytesAsync(site.FileOf("ORDERS", "msgs/1.blk"), [.. block, .. block[..25]], TestContext.Current.CancellationToken);

        var refused = await ImportAsync(site);
        Assert.Equal(1, refused.ExitCode);
        Assert.Matches("^DAMAGED .*/ORDERS/msgs/1.blk at .* before message 6 cannot be read$", Assert.Single(refused.Output.Split('\n'), IsDamage));
        Assert.Equal(["jetstream"], Directory.GetFileSystemEntries(site.Store).Select(Path.GetFileName));

        site.Configure(more: "bayou { takeover { skip_damaged: true } }");
        await using var bayou = await site.StartBayouAsync();
        Assert.Equal(9, await CountAsync(site));

        static bool IsDamage(string line) => line.StartsWith("DAMAGED", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Encrypted_files_need_their_key_and_stay_encrypted_under_the_new_one()
    {
        using var site = new Site("key: \"the first secret\"");
        await (await FillAsync(site, count: 3)).DisposeAsync();

        site.Configure();
        Assert.Contains("is encrypted, and there is no key", (await ImportAsync(site)).Error, StringComparison.Ordinal);
        site.Configure("prev_key: \"the first secret\"");
        Assert.Contains("the new store would not be", (await ImportAsync(site)).Error, StringComparison.Ordinal);
        site.Configure("key: \"the second secret\"");
        Assert.Contains("is encrypted with another key", (await ImportAsync(site)).Error, StringComparison.Ordinal);

        site.Configure("key: \"the second secret\", prev_key: \"the first secret\", cipher: aes");
        await using var bayou = await site.StartBayouAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        var stored = await client.AskJetStreamAsync("STREAM.MSG.GET.ORDERS", """{"seq":2}""");
        Assert.Equal("one coffee"u8.ToArray(), stored.GetProperty("message").GetProperty("data").GetBytesFromBase64());
        await bayou.StopAsync();
        Assert.All(
            Directory.EnumerateFiles(site.Store, "*", SearchOption.AllDirectories),
            static file => Assert.True(File.ReadAllBytes(file).AsSpan().IndexOf("one coffee"u8) < 0, file));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Probes_say_starting_and_a_kill_repeats_the_takeover()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 3)).DisposeAsync();

        // A read of a pipe waits for a writer, which holds the takeover in its middle.
        var pipe = site.FileOf("ORDERS", "msgs/sched.db");
        await Programs.RunAsync(["mkfifo", pipe]);
        await using (var held = site.BeginBayou())
        {
            await held.WaitForLogAsync("Found 1 streams");
            await Eventually.HoldsAsync(() => Task.FromResult(File.Exists(Path.Combine(site.Store, "import.partial", "IDENT.b"))));
            using var http = new HttpClient { BaseAddress = held.Monitoring };
            Assert.Equal(["/livez", "/healthz?js-enabled-only=true"], await PassingAsync(http));
            http.DefaultRequestHeaders.Add("User-Agent", "kube-probe/1.31");
            Assert.Equal(["/livez", "/startupz", "/healthz", "/healthz?js-enabled-only=true"], await PassingAsync(http));
            await Assert.ThrowsAnyAsync<Exception>(() => NatsConnection.ConnectAsync(site.Port));
            await held.KillAsync();
        }

        File.Delete(pipe);
        await using var bayou = await site.StartBayouAsync();
        Assert.Equal(3, await CountAsync(site));
        Assert.Empty(Directory.GetDirectories(site.Store, "import.*"));

        static async Task<List<string>> PassingAsync(HttpClient http)
        {
            var passing = new List<string>();
            foreach (var probe in (string[])["/livez", "/startupz", "/readyz", "/healthz", "/healthz?js-enabled-only=true", "/healthz?js-server-only=true"])
            {
                using var answer = await http.GetAsync(new Uri(probe, UriKind.Relative));
                Assert.Contains("starting", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
                passing.AddRange(answer.StatusCode == HttpStatusCode.OK ? [probe] : []);
            }

            return passing;
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Kill_while_the_complete_store_moves_up_is_finished_by_the_next_start()
    {
        using var site = new Site();
        await (await FillAsync(site, count: 3)).DisposeAsync();
        Assert.Equal(0, (await ImportAsync(site)).ExitCode);
        var waiting = Directory.CreateDirectory(Path.Combine(site.Store, "import.complete")).FullName;
        foreach (var name in (string[])["IDENT.a", "IDENT.b", "CHECKPOINT.b"])
        {
            File.Move(Path.Combine(site.Store, name), Path.Combine(waiting, name));
        }

        await using var bayou = await site.StartBayouAsync();
        Assert.Equal(3, await CountAsync(site));
        Assert.DoesNotContain("nats-server", bayou.Log, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("accounts-killed", "streams.js", "4")]
    [InlineData("features-stopped", "level3.js", "6")]
    [Trait("Stage", "long")]
    public async Task Store_of_a_current_nats_server_passes_its_check_after_a_start(string name, string check, string seed)
    {
        var (archive, programs) = (Path.Combine(TestData.Root, "nats-stores", name + ".tar.xz"), Path.Combine(TestData.Root, "bayou-stores"));
        TestData.Require(File.Exists(archive), $"{archive} is missing.");
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await Programs.RunAsync(["tar", "xf", archive, "-C", directory.Path]);
        string[] flags = name.StartsWith("accounts", StringComparison.Ordinal) ? ["-c", Path.Combine(programs, "accounts.conf")] : ["-js"];
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = [.. flags, "-sd", directory.Path] });

        var output = await Programs.RunAsync(
            ["env", $"NODE_PATH={Path.Combine(NodePackages.Folder, "node_modules")}", "node", Path.Combine(programs, check), $"{server.Port}", seed, "check"]);
        Assert.Contains("whole", output, StringComparison.Ordinal);
    }

    /// <summary>Starts nats-server and adds messages to a stream; disposing of it kills it.</summary>
    private static async Task<ServerProcess> FillAsync(Site site, int count)
    {
        var nats = await site.StartNatsServerAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        await client.CreateStreamAsync("ORDERS");
        for (var i = 0; i < count; i++)
        {
            await client.StoreAsync("ORDERS.new", "one coffee");
        }

        return nats;
    }

    private static Task<ImportProcess> ImportAsync(Site site, params string[] flags) =>
        ImportProcess.RunAsync(key: null, ["--from", site.Store, "-c", site.Configuration, .. flags]);

    private static async Task<long> CountAsync(Site site)
    {
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        return (await client.StateOfAsync("ORDERS")).Number("messages");
    }
}
