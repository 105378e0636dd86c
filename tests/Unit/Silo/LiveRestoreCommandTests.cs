using System.Net;
using System.Text.Json;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.TestKit;
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary><c>bayou restore --server</c> to a server that needs half a minute for each portion.</summary>
public sealed class LiveRestoreCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Generation _present = new();
    private readonly List<(string Id, int Bytes)> _portions = [];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task ServerThatIsStillComparing_IsWaitedFor()
    {
        var (exitCode, text) = await RestoreAsync([SampleBackup.Stream("S")]);
        Assert.True(exitCode == 0, text);
    }

    [Theory]
    [InlineData(StreamRetention.Interest, true)]
    [InlineData(StreamRetention.Limits, false)]
    public async Task OriginWithoutItsCopy_IsNamedIfItWouldDropMessages(StreamRetention retention, bool isNamed)
    {
        var (exitCode, text) = await RestoreAsync([Copy("C", "O"), SampleBackup.Stream("O") with { Retention = retention }], "--stream", "O", "--dry-run");
        Assert.Equal((0, isNamed), (exitCode, text.Contains("Stream O may drop the messages that it keeps for C", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(StreamRetention.WorkQueue, 1)]
    [InlineData(StreamRetention.Limits, 0)]
    public async Task CircleOfCopies_IsRefusedIfItWouldDropMessages(StreamRetention retention, int exitCode) => Assert.Equal(
        exitCode, (await RestoreAsync([Copy("A", "B") with { Retention = retention }, Copy("B", "A") with { Retention = retention }], "--dry-run")).ExitCode);

    [Fact]
    public async Task WorkQueueBesideACircle_ComesAfterIt()
    {
        var queue = SampleBackup.Stream("W") with { Retention = StreamRetention.WorkQueue };
        var (exitCode, text) = await RestoreAsync([Copy("A", "B", "W"), Copy("B", "A"), queue], "--dry-run");
        Assert.Equal(0, exitCode);
        Assert.EndsWith("Would restore W.\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("A", "B")]
    [InlineData("B", "A")]
    public async Task CircleOfWorkQueues_IsRestoredIfOneReadsByAConsumer(string byConsumer, string direct)
    {
        StreamSettings[] streams = [Copy("A", "B"), Copy("B", "A")];
        var queues = Array.ConvertAll(streams, stream => stream with
        {
            Retention = StreamRetention.WorkQueue,
            Sources = [stream.Sources[0] with { Consumer = stream.Name == byConsumer ? "c" : "" }],
        });
        Assert.EndsWith($"restore {direct}.\nWould restore {byConsumer}.\n", (await RestoreAsync(queues, "--dry-run")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("seen.>", false)]
    [InlineData("seen.>", true)]
    [InlineData("seen.{{wildcard(1)}}", false)]
    [InlineData("seen.{{wildcard(1)}}", true)]
    public async Task StreamThatStoresRepublishedMessages_ComesBeforeTheirPublisher(string destination, bool isReversed)
    {
        var republish = new StreamRepublish(new SubjectMapping(destination.EndsWith('>') ? "O.>" : "O.*", destination), HasHeadersOnly: false);
        StreamSettings[] streams =
            [Copy("C", "O") with { Republish = republish }, SampleBackup.Stream("O"), SampleBackup.Stream("SEEN") with { Subjects = ["seen.a"] }];
        var restored = await RestoreAsync(isReversed ? [.. streams.Reverse()] : streams, "--dry-run");
        Assert.EndsWith("Would restore SEEN.\nWould restore C.\nWould restore O.\n", restored.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task StreamsOfMqtt_AreAllClosedBeforeOneOpens_AndKeptWaiting()
    {
        await RestoreAsync([SampleBackup.Stream("$MQTT_sessions"), SampleBackup.Stream("$MQTT_log")]);
        Assert.Equal([(0, "most"), (1, "most"), (0, "none"), (0, "last"), (1, "last")], _portions.Select(portion =>
            (_portions.Select(static one => one.Id).Distinct().ToList().IndexOf(portion.Id), portion.Bytes switch { 0 => "none", 1 => "last", _ => "most" })));
    }

    [Fact]
    public async Task LogOfMqttWithoutItsSessions_IsNamed() => Assert.Contains(
        "$MQTT_log comes back without its sessions",
        (await RestoreAsync([SampleBackup.Stream("$MQTT_sessions"), SampleBackup.Stream("$MQTT_log")], "--stream", "$MQTT_log", "--dry-run")).Text,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("--dry-run", 1)]
    [InlineData("--skip-existing", 0)]
    public async Task StreamThatTheServerHasMadeAgain_IsNamedWithTheWayToReplaceIt(string option, int exitCode)
    {
        _present.Channels.Add(new SavedChannel { Name = "*$FORWARD", Stream = "$FORWARD" });
        var restored = await RestoreAsync([SampleBackup.Stream("$FORWARD")], option);
        Assert.Equal(exitCode, restored.ExitCode);
        Assert.Contains("Not restored: $FORWARD. The server makes these itself", restored.Text, StringComparison.Ordinal);
    }

    private static StreamSettings Copy(string name, params string[] origins) =>
        SampleBackup.Stream(name) with { Sources = Array.ConvertAll(origins, static origin => new StreamSource { Name = origin }) };

    private async Task<(int ExitCode, string Text)> RestoreAsync(StreamSettings[] streams, params string[] more)
    {
        var (file, time) = (_directory.File("backup"), new FakeTimeProvider(DateTimeOffset.UtcNow));
        await streams.Aggregate(new SampleBackup(), static (backup, stream) => backup.Add(stream, (TimeSpan.Zero, null))).SaveAsync(file, generation: null);
        var outside = CommandEnvironment.OfProcess() with { Time = time, CreateHttpHandler = () => new SlowServer(time, this) };
        await using var said = new StringWriter();
        var exitCode = await AdminCommand.RunAsync(["restore", "--from", file, .. more, "--server", "http://127.0.0.1:1"], said, said, outside);
        return (exitCode, said.ToString());
    }

    private sealed class SlowServer(FakeTimeProvider time, LiveRestoreCommandTests test) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (!request.RequestUri!.AbsolutePath.EndsWith("/restore", StringComparison.Ordinal))
            {
                return new HttpResponseMessage(HttpStatusCode.OK) { Content = new ByteArrayContent(test._present.ToByteArray()) };
            }

            var portion = JsonElement.Parse(await request.Content!.ReadAsStringAsync(cancellationToken));
            test._portions.Add((portion.GetProperty("id").GetString()!, portion.GetProperty("base64").GetBytesFromBase64().Length));
            time.Advance(TimeSpan.FromSeconds(30));
            cancellationToken.ThrowIfCancellationRequested();
            return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("""{"dry_run":false,"message":"Restored.","warnings":[]}""") };
        }
    }
}
