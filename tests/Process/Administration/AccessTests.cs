using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>The rights of each kind of user at the client port and the dashboard, and what the log then says.</summary>
public sealed class AccessTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    private const string Users = """
        jetstream: enabled
        system_account: SYS
        accounts {
          SYS { users: [ { user: admin, password: admin } ] }
          EAST {
            jetstream: enabled
            users: [
              { user: east, password: east }
              { user: reader, password: reader, permissions { publish { deny: [ "$JS.API.STREAM.PURGE.>", "$JS.API.STREAM.MSG.GET.>" ] } } }
            ]
          }
          WEST { jetstream: enabled, users: [ { user: west, password: west } ] }
        }
        """;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Administrator_stays_one_in_the_account_of_an_auth_callout()
    {
        using var directory = new TemporaryDirectory();
        using var issuer = new TestUserKey(NATS.NKeys.PrefixByte.Account);
        await using var server = await StartAsync(
            directory, $"{Users}\nauthorization {{ auth_callout {{ issuer: {issuer.Public}, account: SYS, auth_users: [ admin ] }} }}");
        await using var admin = await NatsConnection.ConnectAsync(server.Port, user: "admin");

        await AskAsync(admin, "cluster", "", 200);
    }

    [Fact]
    public async Task Account_that_was_removed_and_put_back_serves_each_request_once()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory, Users);
        await using (var before = await NatsConnection.ConnectAsync(server.Port, user: "west"))
        {
            await AskAsync(before, "streams", "", 200);
        }

        foreach (var configuration in (string[])[Users.Replace("WEST", "NORTH", StringComparison.Ordinal), Users])
        {
            await File.WriteAllTextAsync(directory.File("server.conf"), configuration, Cancellation);
            var reloaded = server.WaitForNewLogAsync("Reloaded server configuration");
            server.Reload();
            await reloaded;
        }

        await using var west = await NatsConnection.ConnectAsync(server.Port, user: "west");
        var answers = west.Subscribe("answers");

        // This one is refused while the server reads it, so each answer comes before the PONG.
        west.Publish("$JS.API.BAYOU.next", "unknown"u8, answers.Subject);
        await answers.NextAsync();
        await west.RoundTripAsync();
        Assert.Null(answers.TakeOrNull());
    }

    [Fact]
    public async Task Users_of_the_client_port_have_their_own_rights()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory, Users);
        await using var east = await NatsConnection.ConnectAsync(server.Port, user: "east");
        await using var west = await NatsConnection.ConnectAsync(server.Port, user: "west");
        await using var reader = await NatsConnection.ConnectAsync(server.Port, user: "reader");
        await using var admin = await NatsConnection.ConnectAsync(server.Port, user: "admin");
        await AskAsync(east, "streams.create", """{"stream":"ORDERS"}""", 200);
        await east.RequestAsync("ORDERS", new byte[600_000]);

        foreach (var list in (string[])["streams", "channels", "consumers", "clients"])
        {
            Assert.DoesNotContain("EAST", await AskAsync(west, list, "?Account=EAST&account=EAST", 200), StringComparison.Ordinal);
        }

        await AskAsync(east, "channels.publish", """{"channel":"*ORDERS","text":""}""", 403);
        await AskAsync(west, "streams.purge", """{"stream":"\ud800"}""", 400);
        await AskAsync(west, "stream", "stream=ORDERS", 404);
        await AskAsync(west, "messages", "STREAM=EAST/ORDERS", 403);
        await AskAsync(west, "streams.purge", """{"stream":"EAST/ORDERS"}""", 403);
        await AskAsync(west, "streams.purge", """{"stream":"X","stream":"EAST/ORDERS"}""", 400);
        await AskAsync(east, "backup", "", 403);
        await AskAsync(east, "cluster", "", 403);
        await AskAsync(reader, "stream", "stream=ORDERS", 200);
        await AskAsync(reader, "streams.purge", """{"stream":"ORDERS"}""", 403);
        await AskAsync(reader, "messages", "channel=*ORDERS", 403);
        await AskAsync(reader, "messages.resend", """{"stream":"ORDERS","sequences":[1]}""", 403);
        Assert.Contains("EAST/ORDERS", await AskAsync(admin, "streams", "", 200), StringComparison.Ordinal);

        Assert.DoesNotContain("\"disk\"", await AskAsync(admin, "cluster", "", 200), StringComparison.Ordinal);
        Assert.Matches("(?s)\"servers\".*\"ballast\".*\"silos\"", await AskAsync(admin, "cluster", "disk=1", 200));
        Assert.Contains("\"stream\": \"EAST/ORDERS\"", await AskAsync(east, "messages", "stream=ORDERS", 200), StringComparison.Ordinal);

        Assert.Contains("messages: 1,", await RunAsync("admin", "backup", directory.File("backup")), StringComparison.Ordinal);
        Assert.Contains("loses 1 message", await RunAsync("east", "stream", "purge", "ORDERS"), StringComparison.Ordinal);
        await server.WaitForLogAsync("User \"east\" of account EAST at 127.0.0.1 ran streams/purge: Stream EAST/ORDERS loses 1 message.");

        Task<string> RunAsync(string user, params string[] command) =>
            Programs.RunAsync(["env", $"NATS_URL=nats://{user}:{user}@127.0.0.1:{server.Port}", ServerProgram.Path, .. command]);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Dashboard_has_tls_and_a_viewer_and_changes_are_logged_as_json()
    {
        using var directory = new TemporaryDirectory();
        var port = FreePort.Find();
        await using var server = await StartAsync(directory, $$"""
            {{Users}}
            log_format: json
            bayou {
              dashboard: {{port}}
              dashboard_tls { cert_file: '{{certificates.CertificateFile("node")}}', key_file: '{{certificates.KeyFile("node")}}' }
              dashboard_viewer { user: viewer, password: viewer }
            }
            """);
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { certificates.Authority },
        };
        using var http = new HttpClient(handler) { BaseAddress = new Uri($"https://127.0.0.1:{port}") };

        Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync("east", HttpMethod.Get, "/"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync("viewer", HttpMethod.Get, "/bayou/streams"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync("viewer", HttpMethod.Post, "/bayou/streams/create"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync("viewer", HttpMethod.Post, "/bayou/backup"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync("admin", HttpMethod.Post, "/bayou/streams/create"));

        var line = JsonElement.Parse(await server.WaitForLogAsync("ran streams/create"));
        Assert.Equal("info", line.GetProperty("level").GetString());
        Assert.Equal("User \"admin\" at 127.0.0.1", line.GetProperty("fields").GetProperty("caller").GetString());
        Assert.All(server.Log.TrimEnd().Split('\n'), static text => JsonElement.Parse(text).GetProperty("time").GetDateTimeOffset());
        Assert.DoesNotMatch(@"(?i)\*S\b|channel|silo", server.Log);

        async Task<HttpStatusCode> SendAsync(string user, HttpMethod method, string path)
        {
            using var request = new HttpRequestMessage(method, path);
            request.Content = method == HttpMethod.Get ? null : JsonContent.Create(new { stream = "EAST/S" });
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{user}")));
            using var answer = await http.SendAsync(request, Cancellation);
            return answer.StatusCode;
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Commands_log_in_by_the_variables_and_contexts_of_the_nats_command()
    {
        using var directory = new TemporaryDirectory();
        using var key = new TestUserKey();
        await using var server = await StartAsync(directory, $$"""
            authorization { timeout: 20, users: [ { user: ann, password: secret }, { nkey: {{key.Public}} } ] }
            tls {
              cert_file: '{{certificates.CertificateFile("server")}}', key_file: '{{certificates.KeyFile("server")}}'
              ca_file: '{{certificates.CaFile}}', verify: true, timeout: 20
            }
            """);
        var (url, seed) = ($"tls://127.0.0.1:{server.Port}", directory.File("seed"));
        var (ca, cert) = (certificates.CaFile, certificates.CertificateFile("client"));
        string[] tls = [$"NATS_URL={url}", $"NATS_CA={ca}", $"NATS_CERT={cert}", $"NATS_KEY={certificates.KeyFile("client")}"];
        await File.WriteAllTextAsync(seed, key.Seed, Cancellation);
        var contexts = Directory.CreateDirectory(directory.File("nats/context")).FullName;
        var context = new { url, user = "ann", password = "secret", ca, cert, key = certificates.KeyFile("client"), token = "", creds = "" };
        await File.WriteAllTextAsync(Path.Combine(contexts, "work.json"), JsonSerializer.Serialize(context), Cancellation);

        Assert.Equal(0, await ListAsync(directory, [.. tls, "NATS_USER=ann", "NATS_PASSWORD=secret"]));
        Assert.Equal(1, await ListAsync(directory, [.. tls, "NATS_USER=ann", "NATS_PASSWORD=wrong"]));
        Assert.Equal(0, await ListAsync(directory, [.. tls, $"NATS_NKEY={seed}"]));
        Assert.Equal(3, await ListAsync(directory, [.. tls[..2], $"NATS_NKEY={seed}"]));
        Assert.Equal(0, await ListAsync(directory, ["NATS_CONTEXT=work"]));
        Assert.Equal(0, await ListAsync(directory, [], "--context", "work"));
        var ofHub = new { url, context.user, context.password, ca, cert, context.key, jetstream_domain = "hub" };
        await File.WriteAllTextAsync(Path.Combine(contexts, "hub.json"), JsonSerializer.Serialize(ofHub), Cancellation);
        Assert.Equal(2, await ListAsync(directory, [], "--context", "hub"));
        await File.WriteAllTextAsync(directory.File("cut"), "SU", Cancellation);
        Assert.Equal(2, await ListAsync(directory, [.. tls, $"NATS_NKEY={directory.File("cut")}"]));
        await File.WriteAllTextAsync(directory.File("nats/context.txt"), "work", Cancellation);
        Assert.Equal(0, await ListAsync(directory, []));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Commands_log_in_with_a_file_of_credentials()
    {
        using var directory = new TemporaryDirectory();
        using var system = new TestOperator();
        await using var server = await StartAsync(directory, system.Configuration);
        var (url, file) = ($"nats://127.0.0.1:{server.Port}", directory.File("user.creds"));
        await File.WriteAllTextAsync(file, system.CreateCredentials(), Cancellation);

        Assert.Equal(1, await ListAsync(directory, [], "-s", url));
        Assert.Equal(0, await ListAsync(directory, [], "-s", url, "--creds", file));
        Assert.Equal(0, await ListAsync(directory, [$"NATS_URL={url}", $"NATS_CREDS={file}"]));
    }

    /// <summary>Runs <c>bayou client list</c> with the contexts in the directory, and returns its exit code.</summary>
    private static async Task<int> ListAsync(TemporaryDirectory directory, string[] variables, params string[] options)
    {
        var (exitCode, output) = await Programs.TryAsync(
            ["env", $"XDG_CONFIG_HOME={directory.Path}", .. variables, ServerProgram.Path, "client", "list", "--timeout", "60", .. options]);
        TestContext.Current.TestOutputHelper?.WriteLine(output);
        return exitCode;
    }

    private static async Task<ServerProcess> StartAsync(TemporaryDirectory directory, string configuration)
    {
        await File.WriteAllTextAsync(directory.File("server.conf"), configuration, Cancellation);
        return await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", directory.File("server.conf")] });
    }

    private static async Task<string> AskAsync(NatsConnection user, string page, string request, int status)
    {
        var answer = await user.RequestAsync($"$JS.API.BAYOU.{page}", Encoding.UTF8.GetBytes(request));
        Assert.True(answer.Headers.Contains($"Bayou-Status: {status}", StringComparison.Ordinal), $"{page} {request}: {answer.Headers}{answer.Text}");
        return answer.Text;
    }
}
