using System.Globalization;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests;

/// <summary>Settings with very long durations: a year, or the 5,000,000 seconds that a bare <c>5m</c> means. A timer of .NET takes less.</summary>
public sealed class LongDurationTests
{
    private const int MessageCount = 20_000;

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_with_a_year_for_everything_serves_as_any_other()
    {
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("long.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, Configure(launch), TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(launch);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats);
        await client.PublishAsync("long", "first");
        Assert.Single(await (await client.SubscribeAsync("long")).TakeAsync(1));
        await StoreBatchAsync(nats);
        await ReceiveMuchAsync(nats);
        await WaitForPongAsync(server);

        await Programs.RunAsync([launch.Program, "-signal", string.Create(CultureInfo.InvariantCulture, $"ldm={server.ProcessId}")]);
        await server.WaitForLogAsync("Entering lame duck mode");
        await nats.RoundTripAsync();
        Assert.Equal(0, await server.InterruptAsync());
        Assert.DoesNotContain("[ERR]", server.Log, StringComparison.Ordinal);
    }

    private static string Configure(ServerLaunch launch) => string.Create(CultureInfo.InvariantCulture, $$"""
        listen: "127.0.0.1:{{launch.Port}}"
        http: "127.0.0.1:{{launch.MonitoringPort}}"
        ping_interval: 5m
        write_deadline: 5m
        lame_duck_duration: "8760h"
        lame_duck_grace_period: 5m
        authorization { timeout: "8760h" }
        cluster { listen: "127.0.0.1:-1", authorization { timeout: "8760h" } }
        websocket { listen: "127.0.0.1:-1", no_tls: true, handshake_timeout: "8760h", ping_interval: "8760h", authorization { timeout: "8760h" } }
        jetstream { limits { batch { timeout: "8760h" } } }
        streaming {
          dir: data
          hb_interval: "8760h"
          hb_timeout: "8760h"
          store_limits { max_age: "8760h", max_inactivity: "8760h", channels { long { max_age: "2540400h", max_inactivity: "8760h" } } }
        }
        bayou {
          request_timeout: "8760h"
          majority_timeout: "8760h"
          scrub_interval: "8760h"
          channels { late { delivery_delay: "8760h", redelivery_waits: [ "8760h" ] } }
        }
        """);

    private static async Task StoreBatchAsync(NatsConnection nats)
    {
        await nats.RequestAsync("$JS.API.STREAM.CREATE.S", """{"name":"S","allow_atomic":true}"""u8);
        var acks = nats.Subscribe("acks");
        nats.Send(Operations.PublishWithHeaders("S", "NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 1\r\n\r\n", []));
        nats.Send(Operations.PublishWithHeaders("S acks", "NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1\r\n\r\n", []));
        Assert.Equal(2, JsonElement.Parse((await acks.NextAsync()).Payload).GetProperty("count").GetInt32());
    }

    /// <summary>Receives so much that the socket does not take it at once.</summary>
    private static async Task ReceiveMuchAsync(NatsConnection nats)
    {
        var received = 0;
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        nats.Subscribe("much", _ =>
        {
            if (++received == MessageCount)
            {
                all.SetResult();
            }
        });
        for (var i = 0; i < MessageCount; i++)
        {
            nats.Publish("much", new byte[1000]);
        }

        await all.Task.WaitAsync(Timeouts.Long);
    }

    /// <summary>The first ping comes after two seconds, and the next one is then due in a year.</summary>
    private static async Task WaitForPongAsync(ServerProcess server)
    {
        using var http = new HttpClient { BaseAddress = server.Monitoring };
        using var timeLimit = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            using var page = JsonDocument.Parse(await http.GetStringAsync(new Uri("connz", UriKind.Relative), timeLimit.Token));
            if (page.RootElement.GetProperty("connections")[0].GetProperty("rtt").GetString() != "0s")
            {
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(50), timeLimit.Token);
        }
    }
}
