using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>After a random history, Bayou on the files of nats-server answers as nats-server does when it starts on them again.</summary>
public sealed class HistoryTests
{
    private const string ChaCha = "key: \"the first secret\", cipher: chachapoly";
    private const string Aes = "key: \"the first secret\", cipher: aes";

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 18)];

    [Theory]
    [InlineData(false, Aes)]
    [InlineData(true, ChaCha, Traits = ["Stage", "long"])]
    public Task Bayou_answers_as_nats_server_does_on_the_same_files(bool isKilled, string encryption) => CompareAsync(TestSeed.Value, isKilled, encryption);

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Stage", "long")]
    public Task Bayou_answers_as_nats_server_does_after_many_histories(int offset) =>
        CompareAsync(TestSeed.Value + 1 + offset, isKilled: offset % 2 == 0, ((string[])["", ChaCha, Aes])[offset % 3]);

    internal static void AssertSame(List<string> ofNats, List<string> ofBayou, int seed)
    {
        // After a purge nats-server 2.9 forgets some messages that its file still has as pending.
        ofBayou = ofBayou.FindAll(
            line => Site.NatsVersion >= new Version(2, 10) || !line.Contains(" gets again ", StringComparison.Ordinal) || ofNats.Contains(line));
        Assert.True(ofNats.Count > 200, $"Only {ofNats.Count} answers were compared.");
        Assert.True(
            ofNats.SequenceEqual(ofBayou), $"Seed {seed}.\nOnly nats-server:\n{Some(ofNats.Except(ofBayou))}\nOnly Bayou:\n{Some(ofBayou.Except(ofNats))}");

        static string Some(IEnumerable<string> lines) => string.Join('\n', lines.Take(8).Select(static line => line[..Math.Min(line.Length, 150)]));
    }

    private static async Task CompareAsync(int seed, bool isKilled, string encryption)
    {
        using var site = new Site(encryption);
        var history = new RandomHistory(seed, encryption.Length > 0);
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            await history.RunAsync(client, steps: 700);
            await (isKilled ? nats.KillAsync() : nats.InterruptAsync());
        }

        var files = site.ListNatsFiles();
        var ofBayou = await ObserveAsync(await site.StartBayouAsync());
        Assert.Equal(files, site.ListNatsFiles());
        AssertSame(await ObserveAsync(await site.StartNatsServerAsync()), ofBayou, seed);

        async Task<List<string>> ObserveAsync(ServerProcess started)
        {
            await using var server = started;
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            return await history.ObserveAsync(client);
        }
    }
}
