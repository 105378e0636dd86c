using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Backups;

/// <summary>Restores a backup on new machines, which have the settings of its site and no connection to any other.</summary>
internal static class CopySite
{
    /// <summary>Runs <c>bayou restore</c> and starts the servers; null, after a finding, if the backup cannot be restored.</summary>
    /// <param name="workload">The operator.</param>
    /// <param name="backup">The backup.</param>
    /// <param name="name">Name of the new site, unique in the world.</param>
    /// <param name="servers">The first gets the backup, and the others copy from it.</param>
    /// <param name="keys">The keys of the new servers.</param>
    public static async Task<Site?> StartAsync(Workload workload, SavedBackup backup, string name, int servers, JsonObject keys)
    {
        var copy = Build(workload.World, backup.Site, name, servers, keys);
        var result = await RestoreAsync(workload, backup, copy.Servers[0]);
        foreach (var key in backup.ReplacedKeys.TakeWhile(_ => result.Errors.Contains("with another key", StringComparison.Ordinal)))
        {
            copy.Settings.Block("streaming")["prev_key"] = key;
            result = await RestoreAsync(workload, backup, copy.Servers[0]);
        }

        if (!result.IsDone)
        {
            var anomaly = result.HasCrashed ? "its restore crashes" : "its restore is refused";
            workload.Ledger.Report($"good backup: {anomaly}, {LogWatch.KindOf(result.Errors)}", $"{backup} of {backup.Site}: {result.Errors}");
            return null;
        }

        workload.Ledger.Count("restores into a new store");
        foreach (var server in copy.Servers)
        {
            server.Start();
            await workload.World.WaitAsync(1);
        }

        return copy;
    }

    public static Task KillAsync(Site copy) => Task.WhenAll(copy.Servers.Select(static server =>
    {
        // Or its supervisor would start one again that has just ended by itself.
        server.TryHold();
        return server.Machine.KillAsync();
    }));

    private static async Task<CommandResult> RestoreAsync(Workload workload, SavedBackup backup, Server server)
    {
        server.WriteConfiguration();
        var result = await server.Machine.RunHereAsync(backup.RestoreLine(workload.World), CancellationToken.None);
        workload.Tell($"bayou restore exits with {result.ExitCode}: {$"{result.Output}{result.Errors.Split('\n')[0]}".ReplaceLineEndings(" ")}");
        return result;
    }

    private static Site Build(World world, Site original, string name, int servers, JsonObject keys)
    {
        var copy = new Site(name, SiteRole.Copy);
        copy.Settings.Merge(original.Settings);
        Array.ForEach(["cluster", "gateway", "leafnodes"], block => copy.Settings.Remove(block));
        KeySettings.Replace(copy.Settings, keys);
        if (servers > 1)
        {
            copy.Settings.Block("cluster")["name"] = original.Name;
        }

        for (var number = 1; number <= servers; number++)
        {
            world.AddServer(copy, $"{name}-{number}");
        }

        if (servers > 1)
        {
            copy.Settings.Block("cluster")["routes"] = copy.Servers.Select(static server => $"nats://{server.AddressOf(Port.Routes)}").ToJson();
        }

        return copy;
    }
}
