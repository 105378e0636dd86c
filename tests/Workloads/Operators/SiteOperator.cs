using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Operators;

/// <summary>
/// The hands of a workload's operator at one site. Its methods go on through all faults, also beyond the storm, and throw <see cref="StuckException"/> if what
/// the manual says to wait for is overdue.
/// </summary>
public sealed class SiteOperator(Workload workload, Site site)
{
    public const string Reloaded = "Reloaded server configuration";
    public const string ReloadFailed = "Failed to reload server configuration";

    public Workload Workload => workload;

    public Site Site => site;

    public World World => workload.World;

    /// <summary>All processes in the order of a round: gateways before servers.</summary>
    public List<Server> InTurn => [.. site.Processes.OrderBy(static process => !process.IsGateway)];

    /// <summary>Runs a procedure of several steps as soon as no other one is under way at the site.</summary>
    public async Task MaintainAsync(Func<Task> procedure)
    {
        while (site.IsInMaintenance || World.IsLull)
        {
            await World.WaitAsync(0.5);
        }

        site.IsInMaintenance = true;
        try
        {
            await procedure();
        }
        finally
        {
            site.IsInMaintenance = false;
        }
    }

    /// <summary>Works on a server as soon as no other workload holds it. It is started afterwards if it is down.</summary>
    public async Task HoldAsync(Server server, Func<Task> work)
    {
        while (!server.TryHold())
        {
            await World.WaitAsync(0.25);
        }

        try
        {
            await work();
        }
        finally
        {
            server.Release();
        }
    }

    public async Task RequireAsync(string symptom, Func<string> details, Func<Task<bool>> condition)
    {
        if (!await World.EventuallyAsync(condition))
        {
            throw new StuckException(symptom, details());
        }
    }

    /// <summary>Runs a command against a server once, and reports a crash.</summary>
    public Task<CommandResult> RunAsync(Server server, IReadOnlyList<string> line, TimeSpan? killAfter = null) =>
        workload.RunCommandAsync(server, line, killAfter);

    /// <summary>Reads a page of JSON once; null unless its status is 200.</summary>
    public async Task<JsonNode?> ReadAsync(Server server, string path) =>
        await HttpAnswer.GetAsync(World, server, path) is { Status: HttpAnswer.Ok } answer ? answer.ReadJson() : null;

    /// <summary>The groups as a server sees them; null without an answer.</summary>
    public async Task<List<JsonNode>?> ReadGroupsAsync(Server server) =>
        (await ReadAsync(server, "/bayou/groups"))?["groups"]!.AsArray().OfType<JsonNode>().ToList();

    /// <summary>Waits until a probe answers 200.</summary>
    public Task WaitForAsync(Server server, string probe, string after)
    {
        HttpAnswer? answer = null;
        return RequireAsync(
            $"operator: {probe} is never 200 after {after}",
            () => $"{server} last answers {answer?.ToString() ?? "nothing"}",
            async () => (answer = await HttpAnswer.GetAsync(World, server, probe))?.Status == HttpAnswer.Ok);
    }

    /// <summary>Waits until all probes are 200 and no group needs attention, as must happen by itself after the faults.</summary>
    public async Task CheckHealthAsync(string after = "the faults")
    {
        foreach (var server in InTurn)
        {
            foreach (var probe in (string[])["/livez", "/startupz", "/readyz", "/healthz"])
            {
                await WaitForAsync(server, probe, after);
            }
        }

        var (state, page) = ("unknown", (JsonNode?)null);
        if (!await World.EventuallyAsync(async () => (state = FindTrouble(page = await ReadAsync(site.Servers[0], "/bayou/groups"))) is null))
        {
            World.Ledger.Report($"cluster: a group stays {state} after {after}", $"{site}: {page?.ToJsonString()}");
        }

        static string? FindTrouble(JsonNode? page) => page is null
            ? "unknown"
            : page["groups"]!.AsArray().Select(static group => (bool)group!["quorum"]!
                ? Array.Find(["damaged", "stopped", "moving", "under_replicated"], flag => (bool)group[flag]!)
                : "without quorum").FirstOrDefault(static trouble => trouble is not null);
    }

    /// <summary>Stops one process after the other, edits its own settings, starts it, and waits until it is ready.</summary>
    public async Task RestartEachAsync(Action<Server>? edit = null)
    {
        foreach (var server in InTurn)
        {
            await HoldAsync(server, async () =>
            {
                workload.Tell($"restarts {server}");
                await server.Machine.StopAsync();
                edit?.Invoke(server);
            });
            await WaitForAsync(server, "/readyz", "a restart");
        }
    }

    /// <summary>Has one process after the other read its settings as they are now.</summary>
    public async Task ReloadEachAsync()
    {
        foreach (var server in InTurn)
        {
            await HoldAsync(server, () => ReloadAsync(server));
        }
    }

    /// <summary>Has a held process read its settings as they are now, again and again until its log says that it has.</summary>
    public Task ReloadAsync(Server server)
    {
        string? outcome = null;
        return RequireAsync(
            "reload: good settings are never taken",
            () => $"{server} last logs {outcome ?? "nothing"}",
            async () =>
            {
                server.Start();
                await WaitForAsync(server, "/livez", "a start");
                return (outcome = await WatchReloadAsync(server, server.Reload))?.Contains(Reloaded, StringComparison.Ordinal) == true;
            });
    }

    /// <summary>Returns the line in which a process logs the outcome of a reload; null if none comes.</summary>
    public async Task<string?> WatchReloadAsync(Server server, Action reload)
    {
        var outcome = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Logged += Read;
        reload();
        var isLogged = await World.InTimeAsync(outcome.Task, TimeSpan.FromSeconds(5));
        server.Logged -= Read;
        return isLogged ? await outcome.Task : null;

        void Read(string line)
        {
            if (line.Contains(Reloaded, StringComparison.Ordinal) || line.Contains(ReloadFailed, StringComparison.Ordinal))
            {
                outcome.TrySetResult(line);
            }
        }
    }
}
