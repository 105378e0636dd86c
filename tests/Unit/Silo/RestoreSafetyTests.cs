using System.Formats.Tar;
using System.Text;
using System.Text.Json;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Hosting;
using Bayou.Import.Blocks;
using Bayou.Silo.Administration;
using Bayou.Silo.Commands;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>Uploads that no server has written, and backups that meet a restore or a deletion. The server runs in this process.</summary>
public sealed class RestoreSafetyTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private BayouServer _server = null!;
    private NatsConnection _client = null!;
    private Func<Task>? _beforeEndOfRestore;
    private int _captureCount;

    public async ValueTask InitializeAsync()
    {
        var loaded = Loading.LoadText("listen: '127.0.0.1:-1', jetstream: on", "-dir", _directory.File("data"));
        var insight = new ServerFeature("Test", AddToSilo: (silo, _, _) => silo.AddOutgoingGrainCallFilter(HoldAsync));
        _server = new BayouServer(Loading.Valid(loaded), loaded, NullLoggerFactory.Instance, [insight]);
        await _server.StartAsync(TestContext.Current.CancellationToken);
        _client = await NatsConnection.ConnectAsync(_server.Url.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.StopAsync(TestContext.Current.CancellationToken);
        await _server.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Upload_BringsNoNameThatARequestCouldNot()
    {
        (string File, string Content)[] uploads =
        [
            ("channel.json", """{"name":"EAST/orders","is_capturing":true}"""),
            ("channel.json", """{"name":"EAST/S","is_capturing":false}"""),
            ("meta.inf", """{"name":"S","metadata":{"bayou.channel":"EAST/S"}}"""),
            ("channel.json", """{"name":"*OTHER","is_capturing":true}"""),
            ("channel.json", """{"name":"orders.>","is_capturing":true}"""),
            ("channel.json", """{"name":"other","is_capturing":false}"""),
            ("channel.json", """{"name":"","is_capturing":false}"""),
            ("obs/a.b/meta.inf", """{"durable_name":"a.b"}"""),
            ("obs/c/meta.inf", """{"durable_name":"c","deliver_subject":"a b\r\n"}"""),
            ("obs/c/meta.inf", """{"durable_name":"c","deliver_subject":"a.>"}"""),
            ("obs/c/meta.inf", """{"durable_name":"c","filter_subject":"a..b"}"""),
        ];
        var accepted = new List<string>();
        foreach (var upload in uploads)
        {
            var isRefused = (await UploadAsync(upload)).Contains("restore failed: the backup has", StringComparison.Ordinal);
            accepted.AddRange(isRefused ? [] : [upload.Content]);
            await AskAsync("STREAM.DELETE.S");
        }

        Assert.Equal("", string.Join('\n', accepted));
        Assert.Equal(0, (await AskAsync("STREAM.NAMES")).GetProperty("total").GetInt32());
        Assert.DoesNotContain("error", await UploadAsync(("channel.json", """{"name":"a.b c","is_capturing":false}"""), "a_b_c"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task BackupDuringARestore_ReplacesNoneThatHasTheWhole(bool isStream, bool isOfNewest)
    {
        var (file, place) = (_directory.File("all.backup"), _directory.File("generations"));
        await AskAsync("STREAM.CREATE.OTHER", """{"name":"OTHER"}""");
        if (isStream)
        {
            await AskAsync("STREAM.CREATE.S", """{"name":"S"}""");
        }
        else
        {
            await (await StanClient.ConnectAsync(_client, "publisher")).PublishAsync("S", 1, 3);
        }

        await RunAsync("backup", file);
        await RunAsync("backup", "--to", place);
        var whole = Assert.Single(Directory.GetFiles(Path.Combine(place, "generations")));
        await RunAsync(isStream ? "stream" : "channel", "delete", "S", "--yes");
        if (!isOfNewest)
        {
            await RunAsync("backup", "--to", place);
        }

        var meanwhile = new List<int>();
        _beforeEndOfRestore = async () =>
        {
            meanwhile.Add(await RunAsync("restore", "--from", file, "--skip-existing"));
            meanwhile.Add(await RunAsync("backup", file));
            await RunAsync("backup", "--to", place, "--keep", "1");
        };
        Assert.Equal(AdminExitCode.Done, await RunAsync("restore", "--from", file, "--stream", "S"));
        Assert.Equal((AdminExitCode.Refused, AdminExitCode.Refused, true), (meanwhile[0], meanwhile[1], File.Exists(whole)));
        Assert.Equal(AdminExitCode.Done, await RunAsync("restore", "--from", file, "--skip-existing"));
        Assert.Equal(AdminExitCode.Done, await RunAsync("backup", "--to", place, "--keep", "1"));
        Assert.False(File.Exists(whole));
    }

    [Fact]
    public async Task RestoreThatSkipsNothing_IsRefusedWithoutReadingAChannel()
    {
        var file = await BackUpChannelAsync();
        _captureCount = 0;
        Assert.Equal((AdminExitCode.Refused, 0), (await RunAsync("restore", "--from", file), _captureCount));
    }

    /// <summary>A channel that is being restored has the state of a live copy, and this server has no block for one.</summary>
    [Fact]
    public async Task CopyThatIsNotFollowed_FailsBackups_UntilItIsFinishedAsTheyAdvise()
    {
        var file = await BackUpChannelAsync();
        await RunAsync("channel", "delete", "S", "--yes");
        await using var said = new StringWriter();
        var (ofOlderCommand, afterwards) = ("", (Finish: -1, Backup: -1));
        _beforeEndOfRestore = async () =>
        {
            await RunAsync(said, "backup", file);
            await RunAsync(said, "restore", "--from", file, "--skip-existing");
            ofOlderCommand = (await _client.RequestAsync("$JS.API.BAYOU.backup", [])).Text;
            afterwards = (await RunAsync("mirror", "finish", "--force", "--channel", "S"), await RunAsync("backup", _directory.File("later.backup")));
        };
        await RunAsync("restore", "--from", file);
        Assert.Multiple(
            () => Assert.Equal(2, said.ToString().AsSpan().Count("bayou mirror finish --force --channel S")),
            () => Assert.Contains("\"error\"", ofOlderCommand, StringComparison.Ordinal),
            () => Assert.Equal((AdminExitCode.Done, AdminExitCode.Done), afterwards));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SnapshotOfAStreamThatIsMadeAgain_DoesNotGoOnWithTheNewOne(bool isRestored)
    {
        await FillAsync(bytes: 300_000);
        await RunAsync("backup", _directory.File("all.backup"));
        var receiver = _client.Subscribe("backup");
        await AskAsync("STREAM.SNAPSHOT.S", """{"deliver_subject":"backup","chunk_size":1024,"window_size":1024}""");
        var chunk = await receiver.NextAsync();
        await AskAsync("STREAM.DELETE.S");
        await (isRestored ? RunAsync("restore", "--from", _directory.File("all.backup")) : FillAsync(bytes: 1));
        for (; chunk.Payload.Length > 0; chunk = await receiver.NextAsync())
        {
            _client.Publish(chunk.ReplyTo, []);
        }

        Assert.DoesNotContain("204", chunk.Headers, StringComparison.Ordinal);

        async Task FillAsync(int bytes)
        {
            await AskAsync("STREAM.CREATE.S", """{"name":"S"}""");
            await _client.RequestAsync("S", new byte[bytes]);
            await _client.RequestAsync("S", new byte[bytes]);
        }
    }

    private async Task<JsonElement> AskAsync(string request, string body = "") =>
        JsonElement.Parse((await _client.RequestAsync($"$JS.API.{request}", Encoding.UTF8.GetBytes(body))).Payload);

    private async Task<string> BackUpChannelAsync()
    {
        var file = _directory.File("all.backup");
        await (await StanClient.ConnectAsync(_client, "publisher")).PublishAsync("S", 1, 3);
        Assert.Equal(AdminExitCode.Done, await RunAsync("backup", file));
        return file;
    }

    private Task<int> RunAsync(params string[] arguments) => RunAsync(TextWriter.Null, arguments);

    private Task<int> RunAsync(TextWriter said, params string[] arguments) =>
        AdminCommand.RunAsync([.. arguments, "--server", $"nats://127.0.0.1:{_server.Url.Port}"], said, said);

    /// <summary>Restores an empty stream from a backup with one more file, and returns the answer.</summary>
    private async Task<string> UploadAsync((string File, string Content) added, string stream = "S")
    {
        var config = $$"""{"name":"{{stream}}"}""";
        using var files = new MemoryStream();
        await using (var tar = new TarWriter(files, leaveOpen: true))
        {
            foreach (var (name, content) in new[] { ("meta.inf", config), added })
            {
                var entry = new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(Encoding.UTF8.GetBytes(content)) };
                await tar.WriteEntryAsync(entry, TestContext.Current.CancellationToken);
            }
        }

        using var packed = new MemoryStream();
        packed.Write(S2Format.Start);
        S2Format.Write(packed, files.ToArray());
        var begun = await AskAsync($"STREAM.RESTORE.{stream}", $$"""{"config":{{config}}}""");
        if (!begun.TryGetProperty("deliver_subject", out var target))
        {
            return begun.ToString();
        }

        await _client.RequestAsync(target.GetString()!, packed.ToArray());
        return (await _client.RequestAsync(target.GetString()!, [])).Text;
    }

    private async Task HoldAsync(IOutgoingGrainCallContext call)
    {
        Interlocked.Add(ref _captureCount, call.MethodName == nameof(IChannelGrain.CaptureAsync) ? 1 : 0);
        if (call.MethodName == nameof(IStreamGrain.EndRestoreAsync) && Interlocked.Exchange(ref _beforeEndOfRestore, null) is { } act)
        {
            await act();
        }

        await call.Invoke();
    }
}
