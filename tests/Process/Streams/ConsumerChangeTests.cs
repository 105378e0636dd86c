using Bayou.TestKit.Nats;
using Xunit;
using static Bayou.ProcessTests.Streams.ConfiguredServers;

namespace Bayou.ProcessTests.Streams;

/// <summary>Changes of one consumer that meet. Each reads the whole configuration, and writes it back.</summary>
[Trait("Stage", "extended")]
public sealed class ConsumerChangeTests
{
    [Fact]
    public async Task Pause_and_update_at_the_same_moment_both_take_effect()
    {
        await using var servers = new ConfiguredServers();
        var server = await servers.StartAsync(BayouServer, "");
        var (one, other) = ((await servers.ConnectAsync(server)).Connection, (await servers.ConnectAsync(server)).Connection);
        await one.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await UpdateAsync(0);
        for (var round = 1; round <= 50; round++)
        {
            var until = $"{2100 + round}-01-01T00:00:00Z";
            await Task.WhenAll(other.AskJetStreamAsync("CONSUMER.PAUSE.S.c", $$"""{"pause_until":"{{until}}"}"""), UpdateAsync(round));
            var config = (await one.AskJetStreamAsync("CONSUMER.INFO.S.c")).GetProperty("config");
            Assert.Equal((until, $"round {round}"), (config.GetProperty("pause_until").GetString(), config.GetProperty("description").GetString()));
        }

        Task UpdateAsync(int round) =>
            one.AskJetStreamAsync("CONSUMER.CREATE.S.c", $$"""{"stream_name":"S","config":{"durable_name":"c","description":"round {{round}}"} }""");
    }
}
