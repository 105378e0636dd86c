using System.Text.Json;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Hosting;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Import.JetStream;
using Bayou.TestKit;
using Bayou.Unit.Silo;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Bayou.Unit.Import.NatsFiles;

namespace Bayou.Unit.Import;

public sealed class StoreTakeoverTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<string> _log = [];

    public void Dispose() => _directory.Dispose();

    /// <summary>Two messages of 34 bytes and a header. A payload grows by 41 bytes, and hidden headers by that, a name and a third.</summary>
    [Theory]
    [InlineData(0, 150, false)]
    [InlineData(0, 150, true)]
    [InlineData(1, 348, false)]
    [InlineData(1, 348, true)]
    [InlineData(3000, 8348, false)]
    [InlineData(3000, 8348, true)]
    public async Task StreamThatEncryptionWouldOverfill_IsRefusedWithTheLimitThatItNeeds(int valueBytes, int needed, bool isDryRun)
    {
        var header = valueBytes == 0 ? "" : $"a: {new string('x', valueBytes)}";
        await Assert.ThrowsAsync<SourceException>(() => TakeOverAsync(needed - 1));
        Assert.Contains(_log, line => line.EndsWith($"would drop the oldest. Raise its max_bytes to {needed} first", StringComparison.Ordinal));
        Assert.False(StagedStore.Exists(_directory.File("new")));
        await TakeOverAsync(needed);

        async Task TakeOverAsync(int maxBytes)
        {
            var files = Stream($",\"max_bytes\":{maxBytes}").With("msgs/1.blk", [.. Stored(1, 1, header: header), .. Stored(1, 2, header: header)]);
            await using var target = isDryRun ? null : new StagedStore(_directory.File("new"));
            await RunAsync(Save(files, "nats"), "jetstream { key: \"a key for the new store\" }", target: target);
        }
    }

    [Theory]
    [InlineData("nats-server", true)]
    [InlineData("nats-server-2.14", true)]
    [InlineData("nats-server-config-reloader", false)]
    public void Reloader_IsNoRunningServer(string program, bool isServer) => Assert.Equal(isServer, RunningNatsServer.IsServer(program));

    [Fact]
    public Task FullStream_IsTakenOverWithoutAKey() => RunAsync(Stream(""","max_bytes":102"""));

    [Fact]
    public async Task OverfilledStreamThatIsNotRefused_IsReportedWithItsLoss()
    {
        await RunAsync(Stream(""","max_bytes":200"""), "jetstream { key: \"a key for the new store\" }, bayou { takeover { skip_damaged: true } }");
        Assert.Contains(_log, static line => line.EndsWith("the first start drops the oldest messages: 25", StringComparison.Ordinal));
    }

    [Fact]
    public async Task DryRun_CountsEncryptedMessagesAgainstTheLimitOfTheServer()
    {
        await RunAsync(Stream(), "jetstream { max_file_store: 200, key: \"a key for the new store\" }");
        Assert.StartsWith("The streams take 225 bytes, and max_file_store is 200.", _log[^1], StringComparison.Ordinal);
    }

    /// <summary>A purge with a filter removes a whole block without a tombstone, and without a new index.</summary>
    [Fact]
    public async Task BlockThatVanishedBeforeAKill_IsNamedInTheReport_AndRefusesNothing()
    {
        var files = new NatsFiles().WithStream().With("msgs/1.blk", BlockOf(1, 1, 2)).With("msgs/2.blk", BlockOf(2, 3, 4)).WithIndex(4, (1, 2), (3, 4));
        files.Files.Remove($"{NatsFiles.Stream}/msgs/1.blk");
        await RunAsync(files.With("msgs/4.blk", BlockOf(4, 7)));
        Assert.Contains(_log, static line => line.EndsWith("Deleted before a kill, or lost with their blocks: 1 to 2, 5 to 6", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ServerThatWasOnceInACluster_KeepsTheStreamsThatItsOldLogDoesNotName()
    {
        var files = Stream();
        files.Files["$SYS/_js_/_meta_/peers.idx"] = [1, 0, 0, 0, 1, 0, 0, 0, .. "aaaaaaaa"u8];
        await RunAsync(files);
        Assert.Contains(_log, static line => line.StartsWith("Stream $G > S: 3 messages", StringComparison.Ordinal));

        // By hand, the directories of the other servers may have been forgotten.
        await Assert.ThrowsAsync<SourceException>(() => RunAsync(files, occasion: TakeoverOccasion.Command));
    }

    /// <summary>Each part of such a name is a folder. Other nested folders are no accounts: they may be copies.</summary>
    [Fact]
    public async Task AccountWithASlashInItsName_IsTakenOver()
    {
        var files = new NatsFiles();
        foreach (var (path, content) in Stream().Files)
        {
            files.Files[path.Replace("$G", "team/b", StringComparison.Ordinal)] = files.Files[$"copy/{path}"] = content;
        }

        Save(files, "nats");
        var options = Loading.Options("""jetstream {}, accounts { "team/b": { jetstream: enabled } }""", "-sd", _directory.File("nats"));
        var found = TakeoverChoice.FindDue(options, namesDirectory: false, _log.Add);
        Assert.NotNull(found);
        await new StoreTakeover(options, new TakeoverLog(_log.Add, _log.Add)).RunAtStartAsync(found, TestContext.Current.CancellationToken);
        var report = Assert.Single(_log, static line => line.Contains("Bayou has", StringComparison.Ordinal));
        Assert.StartsWith("Stream team/b > S: nats-server had 3 messages", report, StringComparison.Ordinal);
    }

    /// <summary>nats-server refuses to create such a consumer, and starts with one that an earlier version has created.</summary>
    [Fact]
    public async Task ConsumerWithFewerReplicasThanItsStreamOfInterest_IsTakenOver()
    {
        var consumer = """{"durable_name":"c","ack_policy":"explicit","num_replicas":1}"""u8.ToArray();
        await RunAsync(Stream(""","retention":"interest","num_replicas":3""").With("obs/c/meta.inf", consumer));
        Assert.EndsWith("consumers: 1", _log[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Report_NamesTheMessagesThatHaveExpired()
    {
        await RunAsync(Stream(""","max_age":1000000000"""));
        Assert.Equal(
            "Stream $G > S: nats-server had 3 messages up to sequence 3, consumers: 0. Bayou would have 0 up to sequence 3, consumers: 0. Past max_age: 3",
            _log[^1]);
    }

    [Fact]
    public async Task DryRun_RefusesAMessageThatCannotBeStored()
    {
        await Assert.ThrowsAsync<SourceException>(() => RunAsync(Stream().With("msgs/1.blk", [.. Stored(1, 1), .. Stored(1, 2, subject: "")])));
        Assert.Contains(_log, static line => line.EndsWith("2 messages up to sequence 2, and the new one would have 1 up to 2", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", 2, "its sources has version 2, which is not known")]
    [InlineData(""","metadata":{"_nats.req.level":"6"}""", 1, "it needs level 6 of the API, and Bayou has level 4")]
    [InlineData(""","setting_of_tomorrow":true""", 1, "setting_of_tomorrow")]
    public async Task FilesOfAnUnknownVersion_AreRefused(string settings, byte sourcesVersion, string reason)
    {
        var files = Stream(""","sources":[{"name":"A"}]""" + settings).With("sources.db", [sourcesVersion, .. new byte[16]]);
        await Assert.ThrowsAsync<SourceException>(() => RunAsync(files));
        Assert.Contains(_log, line => line.Contains(reason, StringComparison.Ordinal));
    }

    [Fact]
    public void StreamOfRetainedMessages_GetsDirectGetsAndTtls()
    {
        var stream = Stream().Open().ReadStreams().Single();
        var config = JsonElement.Parse("""{"name":"$MQTT_rmsgs","subjects":["$MQTT.rmsgs.>"],"max_msgs_per_subject":1}""");
        var settings = ImportedSettings.Of(stream with { Name = "$MQTT_rmsgs", Description = new Description(config, stream.Description.Created) }, _log.Add);
        Assert.True(SettingsCodec.ConfigOf(settings) is { AllowDirect: true, AllowTtl: true });
    }

    [Theory]
    [InlineData("interest", true, true)]
    [InlineData("interest", false, false)]
    [InlineData("limits", true, false)]
    public void StreamThatKeepsMessagesForASource_IsRefusedInOneRegion(string retention, bool isOneRegion, bool isRefused)
    {
        var (stream, refusals) = (Stream($",\"retention\":\"{retention}\"").Open().ReadStreams().Single(), new List<string>());
        var config = JsonElement.Parse("""{"name":"c","sourcing":true,"metadata":{"_nats.src.acc":"$G","_nats.src.stream":"ALL"}}""");
        var plan = new TakeoverPlan(isEncrypting: false, domain: null, lenders: [], new TakeoverLog(_log.Add, _log.Add), refusals.Add)
        {
            IsOneRegion = isOneRegion,
        };
        plan.Add(stream with { Consumers = [new NatsConsumer("c", new Description(config, stream.Description.Created), Progress: null)] });
        Assert.Equal(isRefused ? 0 : 1, plan.Streams.Count);
        Assert.Equal(isRefused, refusals.Exists(static reason => reason.Contains("may be in another region", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task TooLittleDisk_IsSaidBeforeAnythingIsWritten()
    {
        var files = new NatsFiles { IndexedBytes = 1UL << 55 }.WithStream().With("msgs/1.blk", BlockOf(1, 1, 2, 3)).WithIndex(4, (1, 3));
        await using var target = new StagedStore(_directory.Path);
        var refusal = await Assert.ThrowsAsync<IOException>(() => RunAsync(files, target: target));
        Assert.Matches("^The new store needs about .* GB, and .* has .* free", refusal.Message);
        Assert.Equal(["LOCK"], Directory.GetFileSystemEntries(_directory.Path).Select(Path.GetFileName));
    }

    [Fact]
    public async Task TooLittleDiskAtAnotherServer_IsSaidBeforeAnythingIsWritten()
    {
        var files = new NatsFiles { IndexedBytes = 10_000_000 }.WithStream(""","num_replicas":3""").With("msgs/1.blk", BlockOf(1, 1, 2, 3))
            .WithIndex(4, (1, 3));
        await using var target = new StagedStore(_directory.Path);
        var takeover = new StoreTakeover(Loading.Options("jetstream {}"), new TakeoverLog(_log.Add, _log.Add))
        {
            LenderRoom = new Dictionary<string, long> { ["n2"] = 30_000_000, ["n3"] = 20_000_000 },
        };
        var refusal = await Assert.ThrowsAsync<SourceException>(
            () => takeover.RunAsync([files], target, TakeoverOccasion.Start, TestContext.Current.CancellationToken));
        Assert.StartsWith("Server n3 needs about 27.8 MB for its replicas, and had 20.0 MB free", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(["LOCK"], Directory.GetFileSystemEntries(_directory.Path).Select(Path.GetFileName));
    }

    [Fact]
    public async Task DryRun_NamesTheLimitThatTheStreamsExceed()
    {
        await RunAsync(Stream(), "jetstream { max_file_store: 100 }");
        Assert.StartsWith("The streams take 102 bytes, and max_file_store is 100.", _log[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task RefusedTakeover_LeavesNoFolderAndNoLock()
    {
        var files = Save(Stream().With("meta.sum", [1]), "nats");
        var takeover = new StoreTakeover(Loading.Options("jetstream {}", "-dir", _directory.File("a/b")), new TakeoverLog(_log.Add, _log.Add));
        await Assert.ThrowsAsync<SourceException>(() => takeover.RunAtStartAsync(files, TestContext.Current.CancellationToken));
        Assert.Equal([_directory.File("nats")], Directory.GetFileSystemEntries(_directory.Path));
    }

    [Fact]
    public async Task ServerThatCannotBeBuilt_LeavesNothingOfItsTakeover()
    {
        Save(Stream(), "nats");
        var loaded = Loading.LoadArguments("-a", "127.0.0.1", "-p", "-1", "-js", "-sd", _directory.File("nats"), "-dir", _directory.File("a/b"));
        var broken = new ServerFeature("Broken", static (_, _) => throw new NotSupportedException());
        await using var server = new BayouServer(loaded.Options!, loaded, NullLoggerFactory.Instance, [broken]);
        await Assert.ThrowsAsync<NotSupportedException>(() => server.StartAsync(TestContext.Current.CancellationToken));
        Assert.Equal([_directory.File("nats")], Directory.GetFileSystemEntries(_directory.Path));
    }

    [Fact]
    public async Task StartThatFailsAfterItHasServed_KeepsTheStoreOfItsTakeover()
    {
        Save(Stream(), "nats");
        var loaded = Loading.LoadArguments("-a", "127.0.0.1", "-p", "-1", "-js", "-sd", _directory.File("nats"));
        var late = new ServerFeature("Late", static (builder, _) => builder.Services.AddHostedService<LateFailure>());
        await using (var server = new BayouServer(loaded.Options!, loaded, NullLoggerFactory.Instance, [late]))
        {
            await Assert.ThrowsAsync<NotSupportedException>(() => server.StartAsync(TestContext.Current.CancellationToken));
            await server.StopAsync(TestContext.Current.CancellationToken);
        }

        Assert.True(StagedStore.Exists(_directory.File("nats")));
    }

    [Fact]
    public async Task DirectoryOfAKilledRestore_TakesNoTakeover()
    {
        var files = Save(Stream(), "nats");
        Directory.CreateDirectory(_directory.File("new/restore.partial"));
        var takeover = new StoreTakeover(Loading.Options("jetstream {}", "-dir", _directory.File("new")), new TakeoverLog(_log.Add, _log.Add));
        var refusal = await Assert.ThrowsAsync<IOException>(() => takeover.RunAtStartAsync(files, TestContext.Current.CancellationToken));
        Assert.Contains("has a restore or import that did not end", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The server that starts on the store may be that of any of the directories.</summary>
    [Fact]
    public async Task ImportOfSeveralDirectories_NotesEachOfThem()
    {
        NatsFiles[] servers = [Stream(), Stream().With("msgs/2.blk", BlockOf(2, 4))];
        Array.ForEach(servers, static files => files.Files["$SYS/_js_/_meta_/peers.idx"] = [1, 0, 0, 0, 1, 0, 0, 0, .. "aaaaaaaa"u8]);
        LocalFiles[] saved = [Save(servers[0], "n1"), Save(servers[1], "n2")];
        await using (var target = new StagedStore(_directory.File("new")))
        {
            await new StoreTakeover(Loading.Options("jetstream {}, bayou { takeover { skip_damaged: true } }"), new TakeoverLog(_log.Add, _log.Add))
                .RunAsync(saved, target, TakeoverOccasion.Command, TestContext.Current.CancellationToken);
        }

        Assert.All(saved, files => Assert.True(TakeoverNote.Matches(_directory.File("new"), files)));
        Assert.True(TakeoverNote.IsOfCluster(_directory.File("new")));
    }

    [Fact]
    public async Task ReplicaOnAServerThatHasLostItsMetadata_IsNotServedBesideItsCluster()
    {
        var files = Stream(""","num_replicas":3""");
        var refusal = await Assert.ThrowsAsync<SourceException>(() => RunAsync(files, "server_name: n1, jetstream {}, cluster { name: c, port: 6222 }"));
        Assert.Contains("has a replica of a cluster", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void StoreOfNatsStreaming_IsNotHiddenByANewOne()
    {
        File.WriteAllBytes(_directory.File("server.dat"), []);
        Assert.Contains("has a store of NATS Streaming", Assert.Throws<IOException>(() => new StagedStore(_directory.Path)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Note_MatchesACopyOfTheFilesButNotAnAckThatKeptTheirSizes()
    {
        var (cluster, files) = (Guid.NewGuid(), Stream().With("obs/c/o.dat", [22, 2, 1, 1, 3, 3, 0, 0]));
        TakeoverNote.Write(_directory.Path, Save(files, "first"), cluster);
        Assert.Equal(cluster, TakeoverNote.ReadAwaited(_directory.Path));
        Assert.True(TakeoverNote.Matches(_directory.Path, Save(files, "copy")));
        Assert.False(TakeoverNote.Matches(_directory.Path, Save(files.With("obs/c/o.dat", [22, 2, 2, 2, 3, 3, 0, 0]), "first")));
    }

    private static NatsFiles Stream(string settings = "") => new NatsFiles().WithStream(settings).With("msgs/1.blk", BlockOf(1, 1, 2, 3));

    private LocalFiles Save(NatsFiles files, string folder)
    {
        foreach (var (path, content) in files.Files)
        {
            var file = new FileInfo(Path.Combine(_directory.File(folder), "jetstream", path));
            file.Directory!.Create();
            File.WriteAllBytes(file.FullName, content);
        }

        return LocalFiles.Find(_directory.File(folder))!;
    }

    private Task RunAsync(
        IStoreFiles files, string settings = "jetstream {}", TakeoverOccasion occasion = TakeoverOccasion.Start, StagedStore? target = null) =>
        new StoreTakeover(Loading.Options(settings), new TakeoverLog(_log.Add, _log.Add))
            .RunAsync([files], target, occasion, TestContext.Current.CancellationToken);

    /// <summary>The host goes on with the start of the other services, and throws when they have all started.</summary>
    private sealed class LateFailure : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.FromException(new NotSupportedException());

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
