using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>The server's limit for streams that have none for their consumers.</summary>
[Trait("Stage", "extended")]
public sealed class ConsumerLimitTests
{
    [Fact]
    public async Task DefaultMaxConsumers_LimitsNewConsumersOfStreamsWithoutALimit()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("server.conf");
        await File.WriteAllTextAsync(file, "jetstream { limits { default_max_consumers: 1 } }", TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-c", file] });
        await using var client = await StreamClient.ConnectAsync(server);
        await client.CreateAsync("PLAIN");
        await client.CreateAsync("OWN", "\"max_consumers\":2,");

        Assert.Equal((0, 0, 10026), (await PutAsync("PLAIN", "a"), await PutAsync("PLAIN", "a"), await PutAsync("PLAIN", "b")));
        Assert.Equal((0, 0, 10026), (await PutAsync("OWN", "a"), await PutAsync("OWN", "b"), await PutAsync("OWN", "c")));

        async Task<int> PutAsync(string stream, string name)
        {
            var request = Encoding.UTF8.GetBytes($$"""{"stream_name":"{{stream}}","config":{"durable_name":"{{name}}"} }""");
            var answer = JsonElement.Parse((await client.Connection.RequestAsync($"$JS.API.CONSUMER.CREATE.{stream}.{name}", request)).Payload);
            return answer.TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : 0;
        }
    }
}
