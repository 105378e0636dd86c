using System.Text;
using System.Text.Json;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>The events that show a message's path (<c>Nats-Trace-Dest</c>), across routes and accounts.</summary>
[Trait("Stage", "extended")]
public sealed class MessageTraceTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task EachServer_ReportsItsPartOfThePath(bool isProbe)
    {
        await using var mesh = await Mesh.StartAsync("BB");
        var publisher = await mesh[0].ConnectAsync();
        var subscriber = await mesh[1].ConnectAsync();
        var (events, messages) = (publisher.Subscribe("path"), subscriber.Subscribe("orders.*"));
        await publisher.RoundTripAsync();
        await subscriber.RoundTripAsync();
        await mesh.SettleAsync();

        publisher.Send(Operations.PublishWithHeaders("orders.1", Headers(isProbe), "traced"u8));
        publisher.Publish("orders.2", "plain"u8);
        Assert.Equal(
            ["in:0 eg:1", "in:1 eg:0"], ((string[])[StepsOf(await events.NextAsync()), StepsOf(await events.NextAsync())]).Order(StringComparer.Ordinal));
        Assert.Equal(isProbe ? "plain" : "traced", Encoding.UTF8.GetString((await messages.NextAsync()).Payload));
    }

    [Theory]
    [InlineData(true, "in:0 se eg:0")]
    [InlineData(false, "in:0")]
    public async Task Trace_EntersAnAccountThatAllowsIt(bool isAllowed, string expected)
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, $$"""
            accounts {
              A { users: [ { user: a, password: a } ], exports: [ { stream: "orders.*" } ] }
              B { users: [ { user: b, password: b } ], imports: [ { stream: { account: A, subject: "orders.*" }, allow_trace: {{isAllowed}} } ] }
            }
            """);
        await using var publisher = await NatsConnection.ConnectAsync(server.Port, user: "a");
        await using var subscriber = await NatsConnection.ConnectAsync(server.Port, user: "b");
        var (events, messages) = (publisher.Subscribe("path"), subscriber.Subscribe("orders.*"));
        await subscriber.RoundTripAsync();

        publisher.Send(Operations.PublishWithHeaders("orders.1", Headers(isProbe: true), "traced"u8));
        publisher.Publish("orders.2", "plain"u8);
        Assert.Equal(expected, StepsOf(await events.NextAsync()));
        Assert.Equal("orders.2", (await messages.NextAsync()).Subject);
    }

    [Fact]
    public async Task Account_TracesMessagesWithASampledParent()
    {
        await using var server = await ReloadingServer.StartAsync(
            ServerKind.Gateway, "accounts { A { users: [ { user: a, password: a } ], msg_trace { dest: path, sampling: 100 } } }");
        await using var client = await NatsConnection.ConnectAsync(server.Port, user: "a");
        var (events, messages) = (client.Subscribe("path"), client.Subscribe("orders.*"));
        foreach (var flags in (string[])["00", "01"])
        {
            var headers = $"NATS/1.0\r\ntraceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-{flags}\r\n\r\n";
            client.Send(Operations.PublishWithHeaders($"orders.{flags}", headers, "x"u8));
            Assert.Equal($"orders.{flags}", (await messages.NextAsync()).Subject);
        }

        Assert.Equal("orders.01", JsonElement.Parse((await events.NextAsync()).Payload).GetProperty("events")[0].GetProperty("subj").GetString());
    }

    /// <summary>The server sends events and answers with all rights, and mappings apply to them.</summary>
    [Theory]
    [InlineData("secret", true)]
    [InlineData("secret.{{random(2)}}", true)]
    [InlineData("open", false)]
    public async Task EventsAndAnswers_AreNotMappedToADeniedSubject(string mapped, bool isRefused)
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, $$"""
            accounts { A {
              users: [ { user: a, password: a, permissions { publish { deny: [ secret, secret.1, "$SYS.secret" ] } } } ]
              mappings { path: "{{mapped}}", answers: "$SYS.{{(isRefused ? "secret" : "open")}}" }
            } }
            """);
        await using var client = await NatsConnection.ConnectAsync(server.Port, user: "a");

        client.Send(Operations.PublishWithHeaders("orders.1", Headers(isProbe: true), "traced"u8));
        client.Publish("$SYS.REQ.USER.INFO", [], "answers");

        await client.RoundTripAsync();
        Assert.Equal(isRefused ? 2 : 0, client.Errors.Count(static error => error.Contains("Permissions Violation", StringComparison.Ordinal)));
    }

    private static string Headers(bool isProbe) => $"NATS/1.0\r\nNats-Trace-Dest: path\r\n{(isProbe ? "Nats-Trace-Only: true\r\n" : "")}\r\n";

    /// <summary>The types of an event's steps, with the kind of their connections: 0 for a client, 1 for a route.</summary>
    private static string StepsOf(NatsMessage report) => string.Join(' ', JsonElement.Parse(report.Payload).GetProperty("events").EnumerateArray()
        .Select(static step => step.TryGetProperty("kind", out var kind) ? $"{step.GetProperty("type")}:{kind}" : $"{step.GetProperty("type")}"));
}
