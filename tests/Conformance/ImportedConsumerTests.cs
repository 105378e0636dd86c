using System.Text.Json;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A consumer that is read by a client of another account.</summary>
public sealed class ImportedConsumerTests
{
    private const string Accounts = """
        jetstream: enabled
        accounts {
          shop { jetstream: true, users: [ { user: till, password: p } ], exports: [ { stream: pushed } ] }
          audit { users: [ { user: reader, password: p } ], imports: [ { stream: { account: shop, subject: pushed } } ] }
        }
        """;

    [Fact]
    public async Task PageOfTheConsumer_ShowsAUserTheReadersOfItsOwnAccountAlone()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Accounts);
        using var till = await server.LogInAsync("\"user\":\"till\",\"pass\":\"p\"");
        using var reader = await server.LogInAsync("\"user\":\"reader\",\"pass\":\"p\"");
        await reader.RoundTripAsync("SUB pushed 1\r\n");
        await till.RoundTripAsync("SUB pushed 1\r\nSUB answer 2\r\n");
        await AskAsync("STREAM.CREATE.S", """{"name":"S"}""");
        await AskAsync("CONSUMER.CREATE.S.C", """{"stream_name":"S","config":{"durable_name":"C","deliver_subject":"pushed"}}""");

        Assert.Equal(["reader", "till"], UsersOf(await server.PageAsync("bayou/consumer?stream=shop/S&consumer=C")));
        Assert.Equal(["till"], UsersOf(await AskAsync("BAYOU.consumer", "stream=S&consumer=C&account=audit")));

        static IEnumerable<string?> UsersOf(JsonElement page) =>
            page.GetProperty("readers").EnumerateArray().Select(static one => one.GetProperty("user").GetString()).Order(StringComparer.Ordinal);

        async Task<JsonElement> AskAsync(string request, string body)
        {
            await till.SendAsync($"PUB $JS.API.{request} answer {body.Length}\r\n{body}\r\n");
            await till.ReadUntilAsync("MSG answer 2 ");
            await till.ReadUntilAsync("\r\n");
            return JsonElement.Parse(await till.ReadUntilAsync("\r\n"));
        }
    }
}
