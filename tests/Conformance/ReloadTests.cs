using Bayou.TestKit;
using Xunit;
using static Bayou.Conformance.ReloadingServer;

namespace Bayou.Conformance;

/// <summary>A configuration that is reloaded while clients are connected: row F4.</summary>
[Trait("Features", "F4 F6")]
public sealed class ReloadTests(ReloadTests.Servers servers) : IClassFixture<ReloadTests.Servers>
{
    private const string Violation = "-ERR 'Authorization Violation'\r\n";
    private const string Ann = "\"user\":\"ann\",\"pass\":\"a\"";
    private const string Bob = "\"user\":\"bob\",\"pass\":\"b\"";
    private const string Cleo = "\"user\":\"cleo\",\"pass\":\"c\"";
    private const string Dan = "\"user\":\"dan\",\"pass\":\"d\"";

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_ClientsGo_WhoseUserIsGoneOrHasAnotherPassword(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, Users(User("ann", "a"), User("bob", "b"), User("dan", "d")));
        using var ann = await server.LogInAsync(Ann);
        using var bob = await server.LogInAsync(Bob);
        using var dan = await server.LogInAsync(Dan);
        var before = await server.VarzAsync("config_load_time");
        await server.ReloadAsync(Users(User("bob", "other"), User("cleo", "c"), User("dan", "d")));
        Assert.Equal("", Heard(await ann.ReadToEndAsync()));
        Assert.Equal(Violation, Heard(await bob.ReadToEndAsync()));
        Assert.Equal("", Heard(await dan.RoundTripAsync()));
        using var cleo = await server.LogInAsync(Cleo);
        Assert.Equal(Violation, await server.RefuseAsync(Ann));
        Assert.Equal(Violation, await server.RefuseAsync(Bob));
        Assert.NotEqual(before, await server.VarzAsync("config_load_time"));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_OtherPermissions_HoldAtOnce_AndEndSubscriptions(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, Users(User("ann", "a", """publish: "p.>", subscribe: [ "s.>" ]""")));
        using var ann = await server.LogInAsync(Ann);
        Assert.Equal("", Heard(await ann.RoundTripAsync("SUB s.1 1\r\nSUB s.2 2\r\n")));
        await server.ReloadAsync(Users(User("ann", "a", """publish: "q.>", subscribe: [ "s.2" ]"""), User("bob", "b")));
        Assert.Equal("-ERR 'Permissions Violation for Subscription to \"s.1\" (sid \"1\")'\r\n", Heard(await ann.RoundTripAsync()));
        Assert.Equal("-ERR 'Permissions Violation for Publish to \"p.1\"'\r\n", Heard(await ann.RoundTripAsync("PUB p.1 0\r\n\r\nPUB q.1 0\r\n\r\n")));
        using var bob = await server.LogInAsync(Bob);
        await bob.RoundTripAsync("PUB s.1 1\r\nx\r\nPUB s.2 1\r\ny\r\n");
        Assert.Equal("MSG s.2 2 1\r\ny\r\n", Heard(await ann.RoundTripAsync()));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task F4_HashedPasswords_AreComparedAgain_AndNewPermissionsHoldWithTheReload(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, Users(User("ann", Hash("a"), """publish: "p.>" """), User("bob", Hash("b"))));
        using var ann = await server.LogInAsync(Ann);
        using var bob = await server.LogInAsync(Bob);
        await server.ReloadAsync(Users(User("ann", Hash("a"), """publish: "q.>" """), User("bob", Hash("other"))));
        Assert.Equal("-ERR 'Permissions Violation for Publish to \"p.1\"'\r\n", Heard(await ann.RoundTripAsync("PUB p.1 0\r\n\r\nPUB q.1 0\r\n\r\n")));
        Assert.Equal(Violation, Heard(await bob.ReadToEndAsync()));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ReloadThatAddsTheFirstUser_KeepsOnlyClientsThatGaveItsCredentials(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, "");
        using var ann = await server.LogInAsync(Ann);
        using var nobody = await server.LogInAsync("");
        using var silent = await server.ConnectAsync();
        await server.ReloadAsync(Users(User("ann", "a")));
        Assert.Equal(Violation, Heard(await nobody.ReadToEndAsync()));
        Assert.Equal(Violation, Heard(await silent.ReadToEndAsync()));
        Assert.Equal("", Heard(await ann.RoundTripAsync()));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task OtherToken_SendsAwayWhoHasTheOldOne(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, "authorization { token: old }");
        using var client = await server.LogInAsync("\"auth_token\":\"old\"");
        await server.ReloadAsync("authorization { token: new }");
        Assert.Equal(Violation, Heard(await client.ReadToEndAsync()));
        using var next = await server.LogInAsync("\"auth_token\":\"new\"");
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task PasswordThatIsAHashNow_IsComparedAgain(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, Users(User("ann", "a"), User("bob", "b")));
        using var ann = await server.LogInAsync(Ann);
        using var bob = await server.LogInAsync(Bob);
        await server.ReloadAsync(Users(User("ann", Hash("a")), User("bob", Hash("other"))));
        Assert.Equal(Violation, Heard(await bob.ReadToEndAsync()));
        Assert.Equal("", Heard(await ann.RoundTripAsync()));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task UserWithAKey_StaysForAsLongAsTheKeyDoes(ServerKind kind)
    {
        TestUserKey[] keys = [new(), new()];
        string[] users = [.. keys.Select(static key => $"  {{ nkey: {key.Public} }}\n")];
        var server = await servers.StartAsync(kind, Users(users));
        using var stays = await server.ConnectAsync();
        using var goes = await server.ConnectAsync();
        Assert.Equal("", Heard(await stays.RoundTripAsync(NKeyTests.Connect(keys[0], NKeyTests.NonceOf(stays.Info)))));
        Assert.Equal("", Heard(await goes.RoundTripAsync(NKeyTests.Connect(keys[1], NKeyTests.NonceOf(goes.Info)))));
        await server.ReloadAsync(Users(users[0], User("ann", "a")));
        Assert.Equal("", Heard(await goes.ReadToEndAsync()));
        Assert.Equal("", Heard(await stays.RoundTripAsync()));
    }

    /// <summary>nats-server 2.9 keeps clients of removed users where a token takes their place.</summary>
    [Fact]
    public async Task TokenInPlaceOfUsers_SendsEverybodyAway()
    {
        var server = await servers.StartAsync(ServerKind.Gateway, Users(User("ann", "a")));
        using var ann = await server.LogInAsync(Ann);
        await server.ReloadAsync("authorization { token: new }");
        Assert.Equal(Violation, Heard(await ann.ReadToEndAsync()));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway, "streaming { cluster_id: other }", "logfile: \"/no/such/directory/at/all.log\"")]
    public async Task WhatIsWrongOrTakesARestart_ChangesNothing(ServerKind kind, params string[] others)
    {
        var server = await servers.StartAsync(kind, Users(User("ann", "a")));
        using var ann = await server.LogInAsync(Ann);
        var before = await server.VarzAsync("config_load_time");
        foreach (var added in (string[])["authorization { users: [", "nonsense: 1", "server_name: other", .. others])
        {
            await server.ReloadAsync(Users(User("bob", "b")) + "max_payload: 10\n" + added, "[ERR] Failed to reload server configuration: ");
            Assert.Equal("", Heard(await ann.RoundTripAsync($"PUB a 20\r\n{new string('x', 20)}\r\n")));
            using var again = await server.LogInAsync(Ann);
            Assert.Equal(Violation, await server.RefuseAsync(Bob));
            Assert.Equal(before, await server.VarzAsync("config_load_time"));
        }
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task OtherPort_IsRefusedWithBothValues(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, "");
        var other = FreePort.Find();
        var key = kind == ServerKind.Oracle ? "Port" : "port";
        await server.ReloadAsync("", $"Failed to reload server configuration: config reload not supported for {key}: old={server.Port}, new={other}", other);
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Limits_HoldForWhoIsConnected(ServerKind kind)
    {
        var server = await servers.StartAsync(kind, "");
        RawClient[] clients = [await server.LogInAsync(""), await server.LogInAsync(""), await server.LogInAsync("")];
        await server.ReloadAsync("max_connections: 1\nmax_payload: 10\n");

        // With nats-server it is random which client stays.
        Task<string>[] ends = [.. clients.Select(static client => client.ReadToEndAsync())];
        List<Task<string>> open = [.. ends];
        while (open.Count > 1)
        {
            var end = await Task.WhenAny(open);
            Assert.Equal("-ERR 'maximum connections exceeded'\r\n", Heard(await end));
            open.Remove(end);
        }

        var last = clients[Array.IndexOf(ends, open[0])];
        if (kind == ServerKind.Gateway)
        {
            Assert.Same(clients[0], last);
        }

        await last.SendAsync($"PUB a 11\r\n{new string('x', 11)}\r\n");
        Assert.Equal("-ERR 'Maximum Payload Violation'\r\n", Heard(await open[0]));
        using var next = await server.ConnectAsync();
        Assert.Contains("\"max_payload\":10,", next.Info, StringComparison.Ordinal);
        foreach (var client in clients)
        {
            client.Dispose();
        }
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task OtherAddressForClients_IsToldToThem_AndTheProcessIdToAnotherFile(ServerKind kind)
    {
        using var directory = new TemporaryDirectory();
        var server = await servers.StartAsync(kind, "client_advertise: \"before:1\"");
        using var before = await server.ConnectAsync();
        Assert.Contains("\"host\":\"before\",\"port\":1,", before.Info, StringComparison.Ordinal);
        await server.ReloadAsync($"client_advertise: \"after:2\"\npid_file: \"{directory.File("pid")}\"");
        using var after = await server.ConnectAsync();
        Assert.Contains("\"host\":\"after\",\"port\":2,", after.Info, StringComparison.Ordinal);
        Assert.Equal($"{server.Process.ProcessId}", (await ReadAsync(directory.File("pid"))).Trim());
    }

    [Fact]
    public async Task Command_ReloadsOfTheLogToo()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("bayou.log");
        var configuration = directory.File("bayou.conf");
        await File.WriteAllTextAsync(configuration, "debug: false");
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.File("data"), Flags = ["-st", "memory", "-c", configuration] });
        await File.WriteAllTextAsync(configuration, $"debug: true\nlogfile: \"{file}\"\nport: 1\n");

        // The port of the command line counts, as at the start.
        using var command = System.Diagnostics.Process.Start(ServerProgram.Path, ["-sl", $"reload={server.ProcessId}"]);
        await command.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0, command.ExitCode);
        await WaitForAsync(file, "Reloaded server configuration");
        using (var client = await RawClient.ConnectAsync(server.Port))
        {
            await client.RoundTripAsync(RawClient.Quiet);
        }

        await WaitForAsync(file, "[DBG]");
        Assert.Contains("Reloaded: debug = true", await ReadAsync(file), StringComparison.Ordinal);
        Assert.DoesNotContain("Reloaded", server.Log, StringComparison.Ordinal);
    }

    /// <summary>Waits for a text in a file, by reading it again and again.</summary>
    private static async Task WaitForAsync(string file, string text)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!File.Exists(file) || !(await ReadAsync(file)).Contains(text, StringComparison.Ordinal))
        {
            await timer.WaitForNextTickAsync(timeout.Token);
        }
    }

    private static async Task<string> ReadAsync(string file)
    {
        await using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }

    /// <summary>Hash of the lowest cost.</summary>
    private static string Hash(string password) => BCrypt.Net.BCrypt.HashPassword(password, workFactor: 4);

    private static string Users(params string[] users) => $"authorization {{\n users: [\n{string.Concat(users)} ]\n}}\n";

    private static string User(string name, string password, string? permissions = null) =>
        $"  {{ user: {name}, password: \"{password}\"{(permissions is null ? "" : $", permissions: {{ {permissions} }}")} }}\n";

    /// <summary>A server of each kind for all tests, which begin with a configuration of their own: reloaded, too.</summary>
    public sealed class Servers : IAsyncDisposable
    {
        private readonly Dictionary<ServerKind, ReloadingServer> _running = [];

        public async Task<ReloadingServer> StartAsync(ServerKind kind, string configuration)
        {
            if (_running.TryGetValue(kind, out var server))
            {
                await server.ReloadAsync(configuration);
                return server;
            }

            return _running[kind] = await ReloadingServer.StartAsync(kind, configuration);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var server in _running.Values)
            {
                await server.DisposeAsync();
            }
        }
    }
}
