using Bayou.ProcessTests.Importing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Bayou serves the stores in <c>NatsStores</c> as the nats-servers did that wrote them.</summary>
[Trait("Stage", "long")]
public sealed class RecordedStoreTests
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "NatsStores");

    public static TheoryData<string> Stores => [.. Directory.GetFiles(Folder, "*.tar.xz").Select(static path => Path.GetFileName(path)).Order()];

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Bayou_answers_as_the_version_did_that_wrote_the_store(string name)
    {
        using var files = new TemporaryDirectory();
        await Programs.RunAsync(["tar", "xf", Path.Combine(Folder, name), "-C", files.Path]);
        var servers = Directory.GetDirectories(files.Path);
        using var site = new Site(more: servers.Length == 1 ? HistoryTests.Accounts : "");
        var import = await ImportProcess.RunAsync(key: null, [.. servers.SelectMany(static server => (string[])["--from", server]), "-c", site.Configuration]);
        Assert.True(import.ExitCode == 0, import.Output + import.Error);

        await using var bayou = await site.StartBayouAsync();
        ShownStreams.AssertSame([.. File.ReadLines(files.File("shown.txt"))], await ObserveAsync());

        async Task<List<string>> ObserveAsync()
        {
            if (servers.Length == 1)
            {
                return await HistoryTests.ObserveAsync(site.Port, static server => server.OfAllAsync());
            }

            await using var client = await NatsConnection.ConnectAsync(site.Port);
            return await new Observation(client, "$G").OfAllAsync();
        }
    }
}
