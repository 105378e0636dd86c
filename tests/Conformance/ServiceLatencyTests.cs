using System.Text.Json;
using System.Text.Json.Nodes;
using Xunit;

namespace Bayou.Conformance;

/// <summary><c>latency</c> of exported services: how long answers take, told as nats-server does it.</summary>
[Trait("Stage", "extended")]
public sealed class ServiceLatencyTests
{
    private const string Configuration =
        """
        accounts {
          A { users: [ { user: a, password: p } ], exports: [ { service: svc, latency: { sampling: 100%, subject: slow } }, { service: quiet } ] }
          B {
            users: [ { user: b, password: p } ]
            imports: [ { service: { account: A, subject: svc }, share: true }, { service: { account: A, subject: quiet } } ]
          }
        }
        """;

    [Fact]
    public async Task Answers_AreTimed()
    {
        await using var oracle = await ReloadingServer.StartAsync(ServerKind.Oracle, Configuration);
        await using var gateway = await ReloadingServer.StartAsync(ServerKind.Gateway, Configuration);
        var (theirs, ours) = (await PlayAsync(oracle), await PlayAsync(gateway));
        foreach (var (expected, actual) in theirs.Zip(ours))
        {
            JsonShape.AssertHasAllOf(expected, actual, expected.ToString());
        }

        Assert.Equal(theirs.Select(Summarize), ours.Select(Summarize));
        Assert.True(ours[0].GetProperty("total").GetInt64() >= ours[0].GetProperty("service").GetInt64());
    }

    private static string Summarize(JsonElement latency) => $"{latency.GetProperty("type")} {latency.GetProperty("status")} "
        + $"{(latency.TryGetProperty("description", out var text) ? text : default)} {latency.GetProperty("requestor").GetProperty("acc")}";

    /// <summary>Latency messages for three requests: one that is answered, one without a reply subject, and one without a subscriber.</summary>
    private static async Task<List<JsonElement>> PlayAsync(ReloadingServer server)
    {
        using var service = await server.LogInAsync("\"user\":\"a\",\"pass\":\"p\"");
        using var client = await server.LogInAsync("\"user\":\"b\",\"pass\":\"p\"");
        await service.RoundTripAsync("SUB slow 1\r\nSUB svc 2\r\nSUB quiet 3\r\n");
        await client.RoundTripAsync("SUB answer 1\r\nPUB quiet answer 0\r\n\r\nPUB svc answer 0\r\n\r\n");
        await service.ReadUntilAsync("MSG svc 2 ");
        var replyTo = (await service.ReadUntilAsync("\r\n")).Split(' ')[0];
        await service.SendAsync($"PUB {replyTo} 2\r\nok\r\n");
        var answered = await ReadAsync(service);
        await client.RoundTripAsync("PUB svc 0\r\n\r\n");
        var unanswerable = await ReadAsync(service);
        await service.RoundTripAsync("UNSUB 2\r\n");
        await client.RoundTripAsync("PUB svc answer 0\r\n\r\n");
        return [answered, unanswerable, await ReadAsync(service)];
    }

    private static async Task<JsonElement> ReadAsync(RawClient client)
    {
        await client.ReadUntilAsync("MSG slow 1 ");
        await client.ReadUntilAsync("\r\n");
        var latency = JsonNode.Parse(await client.ReadUntilAsync("\r\n"))!;

        // There once a server has pinged the client, which it does at a time of its own.
        latency["requestor"]!.AsObject().Remove("rtt");
        latency["responder"]?.AsObject().Remove("rtt");
        return JsonSerializer.SerializeToElement(latency);
    }
}
