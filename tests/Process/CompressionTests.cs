using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Streams that did not ask for compression get it, but never at the cost of the way back for a store with data.</summary>
public sealed class CompressionTests
{
    private const int Messages = 5;

    private static readonly byte[] Payload = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 10_000).Select(static i => $"order {i % 100:d3},")));

    [Theory]
    [InlineData(true, "nothing", 3, true)]
    [InlineData(true, "a channel", 2, false)]
    [InlineData(false, "nothing", 2, false)]
    [InlineData(false, "an s2 stream", 3, false)]
    [Trait("Stage", "long")]
    public async Task Large_messages_are_compressed_where_setting_and_level_allow_it(bool isOn, string before, int level, bool isCompressed)
    {
        using var directory = new TemporaryDirectory();
        var file = Path.Combine(directory.Path, "bayou.conf");
        await File.WriteAllTextAsync(file, isOn ? "" : "bayou { compress_streams: false }", TestContext.Current.CancellationToken);
        var launch = new ServerLaunch { Directory = Path.Combine(directory.Path, "data"), Flags = ["-js", "-c", file] };
        await using (var server = await ServerProcess.StartAsync(launch))
        {
            if (before == "a channel")
            {
                await Programs.RunAsync([launch.Program, "pub", "--server", $"nats://127.0.0.1:{server.Port}", "--channel", "old", "kept"]);
            }

            await using var connection = await NatsConnection.ConnectAsync(server.Port);
            if (before == "an s2 stream")
            {
                await connection.AskJetStreamAsync("STREAM.CREATE.OTHER", """{"name":"OTHER","compression":"s2"}""");
            }

            await connection.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
            for (var sequence = 1; sequence <= Messages; sequence++)
            {
                Assert.Equal(sequence, JsonElement.Parse((await connection.RequestAsync("S", Payload)).Payload).GetProperty("seq").GetInt32());
            }

            Assert.Equal(0, await server.StopAsync());
            Assert.Contains($"format level {level};", server.Log, StringComparison.Ordinal);
        }

        var stored = new DirectoryInfo(launch.Directory).GetFiles("*.seg", SearchOption.AllDirectories).Sum(static segment => segment.Length);
        Assert.Equal(isCompressed, stored < Payload.Length);
        await using var again = await ServerProcess.StartAsync(launch);
        await using var reader = await NatsConnection.ConnectAsync(again.Port);
        var answer = await reader.AskJetStreamAsync("STREAM.MSG.GET.S", """{"seq":3}""");
        Assert.Equal(Payload, answer.GetProperty("message").GetProperty("data").GetBytesFromBase64());
    }
}
