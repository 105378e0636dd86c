using System.Net;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary><c>bayou restore --server</c> to an empty server that needs half a minute for each portion.</summary>
public sealed class LiveRestoreCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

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

    private static StreamSettings Copy(string name, string origin) => SampleBackup.Stream(name) with { Sources = [new StreamSource { Name = origin }] };

    private async Task<(int ExitCode, string Text)> RestoreAsync(StreamSettings[] streams, params string[] more)
    {
        var (file, time) = (_directory.File("backup"), new FakeTimeProvider(DateTimeOffset.UtcNow));
        await streams.Aggregate(new SampleBackup(), static (backup, stream) => backup.Add(stream, (TimeSpan.Zero, null))).SaveAsync(file, generation: null);
        var outside = CommandEnvironment.OfProcess() with { Time = time, CreateHttpHandler = () => new SlowServer(time) };
        await using var said = new StringWriter();
        var exitCode = await AdminCommand.RunAsync(["restore", "--from", file, .. more, "--server", "http://127.0.0.1:1"], said, said, outside);
        return (exitCode, said.ToString());
    }

    private sealed class SlowServer(FakeTimeProvider time) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var isPortion = request.RequestUri!.AbsolutePath.EndsWith("/restore", StringComparison.Ordinal);
            time.Advance(TimeSpan.FromSeconds(isPortion ? 30 : 0));
            cancellationToken.ThrowIfCancellationRequested();
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK)
            {
                Content = new StringContent(isPortion ? """{"dry_run":false,"message":"Restored.","warnings":[]}""" : ""),
            });
        }
    }
}
