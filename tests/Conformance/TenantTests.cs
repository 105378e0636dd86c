using System.Text.RegularExpressions;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance;

/// <summary>
/// Accounts that import from each other, at both servers: whatever one client does, all hear the same from Bayou as from nats-server. The actions are random.
/// </summary>
public sealed partial class TenantTests
{
    private const int Seed = 5;
    private const int StepCount = 300;

    private static readonly GatewayOptions Options = new()
    {
        Accounts =
        [
            new AccountOptions
            {
                Name = "EAST",
                Exports =
                [
                    new ExportOptions { Subject = "pub.>" },
                    new ExportOptions { Subject = "priv.*", Accounts = ["WEST"] },
                    new ExportOptions { Subject = "svc.*", IsService = true },
                    new ExportOptions { Subject = "many", IsService = true, HasManyResponses = true, Accounts = ["WEST"] },
                ],
                Mappings = [new MappingOptions("m.*", [new MappingDestination("pub.$1")]), new MappingOptions("svc.m", [new MappingDestination("svc.a")])],
            },
            new AccountOptions
            {
                Name = "WEST",
                Imports =
                [
                    new ImportOptions { Account = "EAST", Subject = "pub.>", To = "in.pub.>" },
                    new ImportOptions { Account = "EAST", Subject = "priv.*", To = "p.*.x" },
                    new ImportOptions { Account = "EAST", Subject = "svc.*", IsService = true, To = "ask.*" },
                    new ImportOptions { Account = "EAST", Subject = "many", IsService = true },
                ],
            },
            new AccountOptions
            {
                Name = "NORTH",
                Imports =
                [
                    new ImportOptions { Account = "EAST", Subject = "pub.a" },
                    new ImportOptions { Account = "EAST", Subject = "svc.a", IsService = true, To = "pub.a.b" },
                ],
            },
        ],
        Users =
        [
            User("EAST", "e1"),
            User("EAST", "e2", publish: ["pub.*", "svc.>", "_R_.>"], hidden: ["pub.b"]),
            User("WEST", "w1"),
            User("WEST", "w2", publish: ["ask.a", "in.>"], hidden: ["in.pub.a"]),
            User("NORTH", "n1"),
        ],
    };

    /// <summary>Subjects that the clients of each account use.</summary>
    private static readonly Dictionary<char, string[]> Subjects = new()
    {
        ['e'] = ["pub.a", "pub.b", "pub.a.b", "priv.a", "svc.a", "svc.b", "many", "m.a", "m.b", "svc.m", "inbox"],
        ['w'] = ["in.pub.a", "in.pub.b", "in.pub.a.b", "p.a.x", "ask.a", "ask.b", "ask.m", "many", "pub.a", "svc.a", "inbox"],
        ['n'] = ["pub.a", "pub.b", "pub.a.b", "svc.a", "inbox"],
    };

    [Fact]
    public async Task Tenants_HearOfEachOtherWhatTheOracleLetsThem()
    {
        await using var oracle = await TestServer.StartAsync(ServerKind.Oracle, Options);
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, Options);
        var theirs = await LogInAsync(oracle);
        var ours = await LogInAsync(gateway);
        var random = new Random(Seed);
        var done = new List<string>();
        for (var step = 0; step < StepCount; step++)
        {
            var actor = random.Next(theirs.Length);
            var operation = MakeUp(random, Options.Users[actor]);
            done.Add($"{Options.Users[actor].Name} {operation.Replace("\r\n", " ", StringComparison.Ordinal)}");
            var expected = await PlayAsync(theirs, actor, operation);
            var actual = await PlayAsync(ours, actor, operation);
            Compare(expected, actual, done);

            // The receiver of a request answers now and then, and sometimes once too often.
            var asked = Array.FindIndex(expected, static heard => Replies().IsMatch(heard));
            for (var count = asked < 0 ? 0 : random.Next(3); count > 0; count--)
            {
                var payload = random.Next(4) == 0 ? "0\r\n\r\n" : "2\r\nre\r\n";
                done.Add($"{Options.Users[asked].Name} answers {payload.Length}");
                Compare(
                    await PlayAsync(theirs, asked, $"PUB {Replies().Match(expected[asked]).Value} {payload}"),
                    await PlayAsync(ours, asked, $"PUB {Replies().Match(actual[asked]).Value} {payload}"),
                    done);
            }
        }

        foreach (var client in theirs.Concat(ours))
        {
            client.Dispose();
        }
    }

    private static void Compare(string[] expected, string[] actual, List<string> done)
    {
        for (var i = 0; i < expected.Length; i++)
        {
            var (theirs, ours) = (Tidy(expected[i]), Tidy(actual[i]));
            Assert.True(theirs == ours, $"{Options.Users[i].Name} heard\n{ours}\ninstead of\n{theirs}\nafter\n{string.Join('\n', done)}");
        }
    }

    /// <summary>Lets one client do something, and notes what each client hears.</summary>
    private static async Task<string[]> PlayAsync(RawClient[] clients, int actor, string operation)
    {
        var answer = await clients[actor].RoundTripAsync(operation);
        var heard = await Task.WhenAll(clients.Select(static client => client.RoundTripAsync()));
        heard[actor] = answer + heard[actor];
        return heard;
    }

    /// <summary>
    /// Makes up a user. One with denied subjects joins no queue group: there nats-server judges imported messages by the subject that they had before.
    /// </summary>
    private static string MakeUp(Random random, GatewayUser user)
    {
        var subjects = Subjects[user.Name[0]];
        var subject = subjects[random.Next(subjects.Length)];
        switch (random.Next(10))
        {
            case < 3:
                var tokens = subject.Split('.');
                var pattern = random.Next(4) switch
                {
                    0 => subject,
                    1 => string.Join('.', tokens[..random.Next(tokens.Length)].Append(">")),
                    _ => string.Join('.', tokens.Select(token => random.Next(3) == 0 ? "*" : token)),
                };
                var group = random.Next(4) == 0 && user.Permissions.Subscribe.AreUnrestricted ? $"group{random.Next(1000)} " : "";
                return $"SUB {pattern} {group}{random.Next(12)}\r\n";
            case < 5:
                return $"UNSUB {random.Next(12)}\r\n";
            case < 8:
                return $"PUB {subject} inbox 1\r\nx\r\n";
            default:
                return $"PUB {subject} 1\r\ny\r\n";
        }
    }

    /// <summary>Messages sorted, since the order of a client's subscriptions is up to the server, and without the names that servers make up.</summary>
    private static string Tidy(string heard)
    {
        var messages = Lines().Split(Replies().Replace(ReloadingServer.Heard(heard), "(answer)"));
        return string.Join('\n', messages.Select(static message => message.Trim()).Order(StringComparer.Ordinal)).Trim();
    }

    private static async Task<RawClient[]> LogInAsync(TestServer server)
    {
        var clients = new List<RawClient>();
        foreach (var user in Options.Users)
        {
            var client = await server.ConnectAsync();
            await client.RoundTripAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"headers\":false,\"user\":\"{user.Name}\",\"pass\":\"p\"}}\r\n");
            clients.Add(client);
        }

        return [.. clients];
    }

    private static GatewayUser User(string account, string name, string[]? publish = null, string[]? hidden = null) => new()
    {
        Name = name,
        Password = "p",
        Account = account,
        Permissions = new UserPermissions
        {
            Publish = new SubjectPermissions { Allow = publish ?? [] }, Subscribe = new SubjectPermissions { Deny = hidden ?? [] },
        },
    };

    [GeneratedRegex(@"_R_\.\S+")]
    private static partial Regex Replies();

    [GeneratedRegex("(?=MSG |-ERR )")]
    private static partial Regex Lines();
}
