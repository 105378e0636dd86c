using System.Net;
using System.Text.Json;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Monitoring pages beside those of nats-server: every field is there, with the same type.</summary>
[Trait("Features", "F4")]
public sealed class MonitoringTests(ServerPair servers) : IClassFixture<ServerPair>
{
    private const string Script =
        "CONNECT {\"verbose\":false,\"name\":\"nm\",\"lang\":\"go\",\"version\":\"1.2\",\"user\":\"u\"}\r\nSUB a.* q 7\r\nSUB b 8\r\nUNSUB 8 5\r\nPUB a.b "
            + "2\r\nhi\r\n";

    [Theory]
    [InlineData("varz")]
    [InlineData("connz")]
    [InlineData("connz?subs=1&auth=1")]
    [InlineData("connz?subs=detail&sort=msgs_to")]
    [InlineData("connz?state=closed&sort=stop")]
    [InlineData("connz?state=any&limit=2&offset=1")]
    [InlineData("connz?cid=999999")]
    [InlineData("connz?user=u&auth=true")]
    [InlineData("subsz")]
    [InlineData("subsz?subs=1&test=b")]
    [InlineData("subsz?subs=true&limit=100")]
    [InlineData("subscriptionsz")]
    [InlineData("healthz")]
    [InlineData("healthz?js-enabled-only=true")]
    [InlineData("accountz")]
    [InlineData("accstatz")]
    [InlineData("accstatz?unused=1")]
    [InlineData("jsz")]
    [InlineData("jsz?accounts=true&streams=true&consumers=true&config=true")]
    [InlineData("leafz?subs=1")]
    [InlineData("gatewayz?accs=1")]
    [InlineData("/varz")]
    [Trait("Features", "M7")]
    public async Task Page_HasEveryFieldOfTheOracle(string page)
    {
        var expected = await GetJsonAsync(await servers.OracleAsync(), page);
        var actual = await GetJsonAsync(await servers.GatewayAsync(), page);
        JsonShape.AssertHasAllOf(expected, actual, page);
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task LastActivity_IsOfMessagesEitherWayAndNotOfPings(ServerKind kind)
    {
        var server = kind == ServerKind.Oracle ? await servers.OracleAsync() : await servers.GatewayAsync();
        using var receiver = await server.ConnectAsync();
        using var publisher = await server.ConnectAsync();
        var page = "connz?cid=" + JsonElement.Parse(receiver.Info["INFO ".Length..]).GetProperty("client_id").GetInt64();
        await receiver.RoundTripAsync(RawClient.Quiet + "SUB activity 1\r\n");
        var subscribed = await GetLastActivityAsync(server, page);
        await receiver.RoundTripAsync();
        Assert.Equal(subscribed, await GetLastActivityAsync(server, page));

        await publisher.RoundTripAsync(RawClient.Quiet + "PUB activity 1\r\nx\r\n");
        await receiver.ReadUntilAsync("x\r\n");
        Assert.NotEqual(subscribed, await GetLastActivityAsync(server, page));
    }

    /// <summary>Fields that nats-top reads each second, with their types in Go.</summary>
    [Theory]
    [InlineData("varz",
        "cpu:float mem:int cores:int uptime:string server_id:string server_name:string version:string now:time in_msgs:int out_msgs:int in_bytes:int "
            + "out_bytes:int slow_consumers:int subscriptions:int")]
    [InlineData("connz?limit=1024&sort=cid", "num_connections:int total:int now:time")]
    [InlineData("connz?limit=1024&sort=cid&subs=1",
        "connections[].cid:int connections[].ip:string connections[].port:int connections[].name:string connections[].lang:string "
            + "connections[].version:string connections[].subscriptions:int connections[].pending_bytes:int connections[].in_msgs:int "
            + "connections[].out_msgs:int connections[].in_bytes:int connections[].out_bytes:int connections[].uptime:string "
            + "connections[].last_activity:time connections[].start:time connections[].rtt:string connections[].idle:string "
            + "connections[].subscriptions_list:strings")]
    [InlineData("connz?limit=1024&sort=msgs_to&auth=1", "connections[].authorized_user:string")]
    public async Task FieldsOfNatsTop_HaveTheirTypes(string page, string fields)
    {
        var answer = await GetJsonAsync(await servers.GatewayAsync(), page);
        foreach (var field in fields.Split(' '))
        {
            (var path, var type) = field.Split(':') switch { var parts => (parts[0], parts[1]) };
            var isOfConnection = path.StartsWith("connections[].", StringComparison.Ordinal);

            // The last one, since the first may be about to leave.
            var holder = isOfConnection ? answer.GetProperty("connections").EnumerateArray().Last() : answer;
            var value = holder.GetProperty(isOfConnection ? path["connections[].".Length..] : path);
            Assert.True(IsOfGoType(value, type), $"{page}: {path} is {value.GetRawText()}, not of type {type}");
        }
    }

    [Theory]
    [InlineData("connz?sort=foo")]
    [InlineData("connz?sort=stop")]
    [InlineData("connz?state=foo")]
    [InlineData("connz?limit=x")]
    [InlineData("connz?cid=x")]
    [InlineData("connz?auth=x")]
    [InlineData("subsz?test=a.*")]
    [InlineData("accountz?acc=nobody")]
    [InlineData("accstatz?unused=x")]
    [InlineData("jsz?limit=x")]
    [InlineData("jsz?leader-only=x")]
    [InlineData("leafz?subs=x")]
    [InlineData("gatewayz?accs=x")]
    public async Task QueryThatMakesNoSense_IsRefusedInTheSameWords(string page)
    {
        (var expectedCode, var expected) = await GetAsync(await servers.OracleAsync(), page);
        (var actualCode, var actual) = await GetAsync(await servers.GatewayAsync(), page);
        Assert.Equal(expectedCode, actualCode);
        Assert.Equal(expected, actual);
    }

    /// <summary>Requests as <c>wget --spider</c>, load balancers and tools that put a path behind a last slash send them.</summary>
    [Theory]
    [InlineData("HEAD", "")]
    [InlineData("HEAD", "varz")]
    [InlineData("HEAD", "connz?subs=1")]
    [InlineData("HEAD", "healthz")]
    [InlineData("HEAD", "jsz")]
    [InlineData("HEAD", "/healthz")]
    [InlineData("GET", "//varz")]
    [InlineData("POST", "healthz")]
    public async Task Page_IsAnsweredHoweverItIsAskedFor(string method, string page)
    {
        var gateway = await servers.GatewayAsync();
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://127.0.0.1:{gateway.MonitoringPort}/{page}");
        using var response = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.True(response.Content.Headers.ContentLength > 0, "The length is missing.");
    }

    /// <summary>Imports and exports are left out, which only the accounts of nats-server have.</summary>
    [Theory]
    [InlineData("$G", 2)]
    [InlineData("$SYS", 0)]
    public async Task Account_HasTheFieldsOfTheOracleAndItsClients(string name, int clientCount)
    {
        var expected = (await GetJsonAsync(await servers.OracleAsync(), $"accountz?acc={name}")).GetProperty("account_detail");
        var actual = (await GetJsonAsync(await servers.GatewayAsync(), $"accountz?acc={name}")).GetProperty("account_detail");
        Assert.Equal(
            expected.EnumerateObject().Select(static field => field.Name).Except(["imports", "exports"]),
            actual.EnumerateObject().Select(static field => field.Name).Except(["name_tag"]));
        Assert.Equal(clientCount, actual.GetProperty("client_connections").GetInt32());
    }

    [Fact]
    public async Task Callback_WrapsTheAnswer()
    {
        (_, var answer) = await GetAsync(await servers.GatewayAsync(), "varz?callback=show");
        Assert.StartsWith("show({", answer, StringComparison.Ordinal);
        Assert.EndsWith("})", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Page_MayBeReadByAnySite()
    {
        var gateway = await servers.GatewayAsync();
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri($"http://127.0.0.1:{gateway.MonitoringPort}/connz"));
        Assert.Equal("*", Assert.Single(response.Headers.GetValues("Access-Control-Allow-Origin")));
        Assert.Equal("application/json", response.Content.Headers.ContentType!.ToString());
    }

    [Fact]
    public async Task Info_HasEveryFieldOfTheOracle()
    {
        using var oracle = await (await servers.OracleAsync()).ConnectAsync();
        using var gateway = await (await servers.GatewayAsync()).ConnectAsync();
        var expected = JsonElement.Parse(oracle.Info["INFO ".Length..]);
        var actual = JsonElement.Parse(gateway.Info["INFO ".Length..]);
        JsonShape.AssertHasAllOf(expected, actual, "INFO");
        Assert.Equal("2.14.5", actual.GetProperty("version").GetString());
        Assert.Matches("^N[A-Z2-7]{55}$", actual.GetProperty("server_id").GetString());
    }

    /// <summary>Compares the page while two clients are connected and one has left.</summary>
    private static async Task<string> GetLastActivityAsync(TestServer server, string page) =>
        (await GetJsonAsync(server, page)).GetProperty("connections")[0].GetProperty("last_activity").GetString()!;

    private static async Task<JsonElement> GetJsonAsync(TestServer server, string page)
    {
        using (var gone = await server.ConnectAsync())
        {
            await gone.RoundTripAsync(Script);
            await gone.LeaveAsync();
        }

        using var first = await server.ConnectAsync();
        using var second = await server.ConnectAsync();
        await first.RoundTripAsync(Script);
        await second.RoundTripAsync(Script);
        (var code, var body) = await GetAsync(server, page);
        Assert.Equal(HttpStatusCode.OK, code);
        return JsonElement.Parse(body);
    }

    private static async Task<(HttpStatusCode Code, string Body)> GetAsync(TestServer server, string page)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri($"http://127.0.0.1:{server.MonitoringPort}/{page}"));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private static bool IsOfGoType(JsonElement value, string type) => type switch
    {
        "int" => value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out _),
        "float" => value.ValueKind == JsonValueKind.Number,
        "time" => value.ValueKind == JsonValueKind.String && value.TryGetDateTimeOffset(out _) && value.GetString()!.EndsWith('Z'),
        "strings" => value.EnumerateArray().All(static one => one.ValueKind == JsonValueKind.String),
        _ => value.ValueKind == JsonValueKind.String,
    };
}
