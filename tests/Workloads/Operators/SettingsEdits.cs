using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>Edits of a server's file, some with a mistake, all of which are taken back. A reload applies every change or none.</summary>
internal sealed class SettingsEdits(SiteOperator hands, Random random)
{
    /// <summary>Keys that a reload applies and <c>/varz</c> shows, and for which large numbers harm no client.</summary>
    private static readonly string[] Shown = ["max_connections", "max_control_line", "max_subscriptions", "ping_max"];

    private static readonly (string Name, Func<JsonObject, string> Write)[] Mistakes =
    [
        ("a file that is cut short", static file => file.ToText()[..^2]),
        ("an unknown key", static file => With(file, """{"max_paylod":1000}""")),
        ("a word for a number", static file => With(file, """{"max_payload":"large"}""")),
        ("a payload above max_pending", static file => With(file, """{"max_payload":4000000,"max_pending":2000000}""")),
        ("a negative time", static file => With(file, """{"write_deadline":"-1s"}""")),
        ("an import from no account", static file => With(file, """{"accounts":{"C":{"imports":[{"stream":{"account":"D","subject":"d"}}]}}}""")),
        ("a user in two accounts", static file => With(file, """{"accounts":{"C":{"users":[{"user":"owner-SYS","password":"c"}]}}}""")),
    ];

    private World World => hands.World;

    public Task EditAsync(Server server) => hands.HoldAsync(server, async () =>
    {
        var (key, value) = (random.Pick(Shown), random.Next(5000, 9000));
        await hands.WaitForAsync(server, "/livez", "a start");
        server.Settings[key] = value;
        await hands.ReloadAsync(server);
        if (!await ComesToShowAsync(server, key, value, isWanted: true))
        {
            World.Ledger.Report("reload: is logged, and an edit does not show", $"{server} has not {key}: {value}");
        }

        await PauseAsync();
        server.Settings.Remove(key);
        await hands.ReloadAsync(server);
        if (!await ComesToShowAsync(server, key, value, isWanted: false))
        {
            World.Ledger.Report("reload: is logged, and an edit that was taken back still shows", $"{server} has {key}: {value}");
        }

        World.Ledger.Count("operations: edit reloaded");
    });

    /// <summary>Writes the mistake into the file alone, so that it spoils no reload of another workload.</summary>
    public Task MistypeAsync(Server server) => hands.HoldAsync(server, async () =>
    {
        var (key, value, takesRestart) = (random.Pick(Shown), random.Next(10_000, 20_000), random.Chance(0.25));
        var mistake = takesRestart ? ("a key that takes a restart", static file => With(file, """{"max_closed_clients":7}""")) : random.Pick(Mistakes);
        await hands.WaitForAsync(server, "/livez", "a start");
        hands.Workload.Tell($"gives {server} {key}: {value}, and {mistake.Name}");
        server.WriteConfiguration();
        var text = server.Machine.Configuration = mistake.Write(JsonNode.Parse(server.Machine.Configuration)!.AsObject().Merge(new() { [key] = value }));
        await hands.WatchReloadAsync(server, server.Machine.Reload);
        if (await ShowsAsync(server, key, value))
        {
            World.Ledger.Report($"reload: applies a part of a file with {mistake.Name}", $"{server} has {key}: {value}");
        }

        if (!takesRestart && random.Chance(0.3))
        {
            await StartInVainAsync(server, text, mistake.Name);
        }

        await PauseAsync();
        await hands.ReloadAsync(server);
        World.Ledger.Count("operations: mistake reloaded");
    });

    private static string With(JsonObject file, string more) => file.Merge(JsonNode.Parse(more)!.AsObject()).ToText();

    private async Task StartInVainAsync(Server server, string text, string mistake)
    {
        server.MayEndBy = EndReason.WrongSettings;
        await server.Machine.StopAsync();
        server.Machine.Start();
        await World.EventuallyAsync(async () => !server.Machine.IsRunning || await hands.ReadAsync(server, "/varz") is not null);
        if (server.Machine.IsRunning && server.Machine.Configuration == text)
        {
            World.Ledger.Report($"server: starts with {mistake}", $"{server}");
        }
    }

    private Task<bool> PauseAsync() => World.WaitAsync(random.Seconds(0.05, 3), World.StormEnded);

    /// <summary>The line in the log may be of another workload's reload, which has read the file before the edit. Then ours is still under way.</summary>
    private async Task<bool> ComesToShowAsync(Server server, string key, int value, bool isWanted)
    {
        for (var since = World.Now; await ShowsAsync(server, key, value) != isWanted; await World.WaitAsync(0.2))
        {
            if (World.Now - since > TimeSpan.FromSeconds(5))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<bool> ShowsAsync(Server server, string key, int value)
    {
        JsonNode? page = null;
        await hands.RequireAsync(
            "monitoring: /varz is never served", () => $"{server}", async () => (page = await hands.ReadAsync(server, "/varz")) is not null);
        return (int?)page![key] == value;
    }
}
