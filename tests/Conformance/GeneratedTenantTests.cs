using System.Text.RegularExpressions;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance;

/// <summary>
/// Tenants whose exports, imports and permissions are made up by chance, on thousands of subjects: each client hears from Bayou, message by message, what it
/// hears from nats-server.
/// </summary>
public sealed partial class GeneratedTenantTests
{
    private const int Seed = 22;
    private const int ShareCount = 60;
    private const int RoundCount = 12;
    private const int SubscriptionsPerRound = 15;
    private const int MessagesPerRound = 60;

    /// <summary>Exports differ by their first token, so that no two of them bring the same message.</summary>
    private static readonly string[] Patterns = [">", "*", "*.*", "*.a", "a.*", "a", "a.>", "*.*.b"];

    private static readonly string[] Words = ["a", "b", "c", "d"];

    private readonly Random _random = new(Seed);

    [Fact]
    public async Task Tenants_HearTheSameFromBothServers()
    {
        var options = MakeUp();
        await using var oracle = await TestServer.StartAsync(ServerKind.Oracle, options);
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, options);
        RawClient[][] clients = [await LogInAsync(oracle, options), await LogInAsync(gateway, options)];
        var heardCount = 0;
        for (var round = 0; round < RoundCount; round++)
        {
            for (var actor = 0; actor < options.Users.Count; actor++)
            {
                var operations = string.Concat(Enumerable.Range(0, SubscriptionsPerRound).Select(_ => Subscribe()))
                    + string.Concat(Enumerable.Range(0, MessagesPerRound).Select(number => $"PUB {Subject()} inbox {Payload($"{round}.{actor}.{number}")}"));
                var (theirs, ours) = (await PlayAsync(clients[0], actor, operations), await PlayAsync(clients[1], actor, operations));
                for (var i = 0; i < theirs.Length; i++)
                {
                    heardCount += theirs[i].Length;
                    Assert.True(
                        theirs[i].SequenceEqual(ours[i]),
                        $"{options.Users[i].Name} heard other things after {options.Users[actor].Name}, seed {Seed}:\n"
                        + $"only here {string.Join('\n', ours[i].Except(theirs[i]))}\nonly there {string.Join('\n', theirs[i].Except(ours[i]))}\n{operations}");
                }
            }
        }

        Assert.InRange(heardCount, RoundCount * MessagesPerRound, int.MaxValue);
        foreach (var client in clients.SelectMany(static all => all))
        {
            client.Dispose();
        }
    }

    /// <summary>Has one client do something, and notes what each hears, in an order of its own.</summary>
    private static async Task<string[][]> PlayAsync(RawClient[] clients, int actor, string operations)
    {
        var answer = await clients[actor].RoundTripAsync(operations);
        var heard = await Task.WhenAll(clients.Select(static client => client.RoundTripAsync()));
        heard[actor] = answer + heard[actor];
        return [.. heard.Select(static text => Lines().Split(Replies().Replace(ReloadingServer.Heard(text), "(answer)"))
            .Select(static one => one.Trim()).Where(static one => one.Length > 0).Order(StringComparer.Ordinal).ToArray())];
    }

    private static async Task<RawClient[]> LogInAsync(TestServer server, GatewayOptions options)
    {
        var clients = new List<RawClient>();
        foreach (var user in options.Users)
        {
            var client = await server.ConnectAsync();
            await client.RoundTripAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"headers\":false,\"user\":\"{user.Name}\",\"pass\":\"p\"}}\r\n");
            clients.Add(client);
        }

        return [.. clients];
    }

    private static string Payload(string text) => $"{text.Length}\r\n{text}\r\n";

    private GatewayOptions MakeUp()
    {
        string[] names = ["EAST", "WEST", "NORTH"];
        List<ExportOptions>[] exports = [[], [], []];
        List<ImportOptions>[] imports = [[], [], []];
        for (var share = 0; share < ShareCount; share++)
        {
            var (exporter, importer) = (_random.Next(names.Length), _random.Next(names.Length));
            var (pattern, isService) = (Pick(Patterns), _random.Next(3) == 0);
            exports[exporter].Add(new ExportOptions
            {
                Subject = $"e{share}.{pattern}", IsService = isService, Accounts = _random.Next(2) == 0 ? [] : [names[importer]],
            });
            if (exporter != importer)
            {
                var to = _random.Next(3) switch { 0 => "", 1 => $"i{share}.{pattern}", _ => $"i{share}.in.{pattern}" };
                imports[importer].Add(new ImportOptions { Account = names[exporter], Subject = $"e{share}.{pattern}", To = to, IsService = isService });
            }
        }

        return new GatewayOptions
        {
            Accounts = [.. names.Select((name, place) => new AccountOptions { Name = name, Exports = exports[place], Imports = imports[place] })],
            Users = [.. names.SelectMany(name => (string[])[$"{name}1", $"{name}2"], (name, user) => new GatewayUser
            {
                Name = user, Password = "p", Account = name, Permissions = user[^1] == '1' ? new UserPermissions() : MakeUpPermissions(),
            })],
        };
    }

    /// <summary>Whom a subject is denied that it subscribes to by wildcard gets it all the same from nats-server 2.9, unless it is a single one.</summary>
    private UserPermissions MakeUpPermissions() => new()
    {
        Publish = new SubjectPermissions
        {
            Allow = [.. Enumerable.Range(0, ShareCount).Select(_ => Pattern())], Deny = [.. Enumerable.Range(0, 10).Select(_ => Pattern())],
        },
        Subscribe = new SubjectPermissions { Deny = [.. Enumerable.Range(0, 30).Select(_ => Subject())] },
    };

    private string Subscribe() => _random.Next(4) == 0 ? $"UNSUB {_random.Next(40)}\r\n" : $"SUB {Pattern()} {_random.Next(40)}\r\n";

    /// <summary>One of some thousand subjects.</summary>
    private string Subject() =>
        string.Join('.', Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Pick(Words)).Prepend($"{Pick(["e", "i"])}{_random.Next(ShareCount)}"));

    private string Pattern()
    {
        var tokens = Subject().Split('.').Select((token, place) => _random.Next(place == 0 ? 8 : 3) == 0 ? "*" : token).ToList();
        return string.Join('.', _random.Next(3) == 0 ? tokens.Take(_random.Next(1, tokens.Count)).Append(">") : tokens);
    }

    private string Pick(string[] all) => all[_random.Next(all.Length)];

    [GeneratedRegex(@"_R_\.\S+")]
    private static partial Regex Replies();

    [GeneratedRegex("(?=MSG |-ERR )")]
    private static partial Regex Lines();
}
