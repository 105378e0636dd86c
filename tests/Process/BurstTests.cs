using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Bursts bypass the journal, and are as safe as other messages.</summary>
[Trait("Stage", "extended")]
public sealed class BurstTests
{
    private const int Publishers = 6;
    private const int PayloadBytes = 140 << 10;

    [Theory]
    [InlineData("", true)]
    [InlineData("bayou { write_once: 0 }", false)]
    public async Task Large_messages_are_written_once_and_survive_a_kill(string settings, bool isOnce)
    {
        using var directory = new TemporaryDirectory();
        var file = Path.Combine(directory.Path, "bayou.conf");
        await File.WriteAllTextAsync(file, settings, TestContext.Current.CancellationToken);
        var launch = new ServerLaunch { Directory = Path.Combine(directory.Path, "data"), Flags = ["-js", "-c", file] };
        var acknowledged = new Dictionary<int, byte[]>();
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
            for (var seed = 0; seed < 5; seed++)
            {
                var (sequence, payload) = await PublishAsync(connection, seed);
                acknowledged.Add(sequence, payload);
            }

            await server.KillAsync();
        }

        var journal = Directory.GetFiles(Path.Combine(launch.Directory, "wal")).SelectMany(File.ReadAllBytes).ToArray();
        Assert.Equal(isOnce, journal.AsSpan().IndexOf(acknowledged[5].AsSpan(1000, 16)) < 0 && journal.AsSpan().IndexOf(acknowledged[5].AsSpan(2000, 16)) < 0);
        await AssertStoredAsync(launch, acknowledged);
    }

    /// <summary>An erasure seals the active segment, and its footer must not take the place of frames that the journal refers to.</summary>
    [Fact]
    public async Task Erasures_between_bursts_lose_nothing()
    {
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, Flags = ["-js"] };
        Dictionary<int, byte[]> acknowledged;
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
            var publishing = Enumerable.Range(0, Publishers).Select(async publisher =>
            {
                await using var own = await NatsConnection.ConnectAsync(server.Port);
                var kept = new List<(int Sequence, byte[] Payload)>();
                for (var round = 0; round < 40; round++)
                {
                    var message = await PublishAsync(own, (round * Publishers) + publisher);
                    if (publisher == 0)
                    {
                        await own.AskJetStreamAsync("STREAM.MSG.DELETE.S", $$"""{"seq":{{message.Sequence}}}""");
                    }
                    else
                    {
                        kept.Add(message);
                    }
                }

                return kept;
            });
            acknowledged = (await Task.WhenAll(publishing)).SelectMany(static kept => kept).ToDictionary();
            await server.KillAsync();
        }

        await AssertStoredAsync(launch, acknowledged);
    }

    private static async Task<(int Sequence, byte[] Payload)> PublishAsync(NatsConnection connection, int seed)
    {
        var payload = new byte[PayloadBytes];
        new Random(seed).NextBytes(payload);
        return (JsonElement.Parse((await connection.RequestAsync("S", payload)).Payload).GetProperty("seq").GetInt32(), payload);
    }

    private static async Task AssertStoredAsync(ServerLaunch launch, Dictionary<int, byte[]> acknowledged)
    {
        await using var server = await ServerProcess.StartAsync(launch);
        await using var reader = await NatsConnection.ConnectAsync(server.Port);
        foreach (var (sequence, payload) in acknowledged)
        {
            var answer = await reader.AskJetStreamAsync("STREAM.MSG.GET.S", $$"""{"seq":{{sequence}}}""");
            Assert.True(payload.AsSpan().SequenceEqual(answer.GetProperty("message").GetProperty("data").GetBytesFromBase64()), $"message {sequence} differs");
        }
    }
}
