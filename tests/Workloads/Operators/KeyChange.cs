using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>The rounds of <c>docs/operate/change-key.md</c>.</summary>
public static class KeyChange
{
    private const string Key = "encryption_key";
    private const string PreviousKey = "prev_key";

    /// <summary>
    /// Gives a running site its first key, or a new one, and completes when that is in force and no process has a previous one. It waits for other procedures
    /// at the site, and holds one process at a time. The caller makes the <see cref="Workload.Step"/>.
    /// </summary>
    public static Task ChangeKeyAsync(this Workload workload, Site site)
    {
        var hands = new SiteOperator(workload, site);
        return hands.MaintainAsync(() => ChangeAsync(hands));
    }

    private static async Task ChangeAsync(SiteOperator hands)
    {
        var shared = hands.Site.Settings.Block("streaming");
        var (former, key) = ((string?)shared[Key], $"key of {hands.Site} since {hands.World.Now.Ticks}");
        hands.Site.FormerKeys.AddRange(former is null ? [] : [former]);

        // Each process gets the key when it is down, since one that finds it in its file refuses every reload.
        await hands.RestartEachAsync(server =>
        {
            server.Settings.Block("streaming")[Key] = key;
            if (former is not null)
            {
                server.Settings.Block("streaming")[PreviousKey] = former;
            }
        });
        shared[Key] = key;
        hands.Site.Processes.ForEach(static server => server.Settings.Block("streaming").Remove(Key));
        var (said, tries) = ("", 0);
        await hands.RequireAsync("operator: a new key never comes into force", () => said, async () =>
        {
            var result = await hands.RunAsync(hands.Site.Servers[tries++ % hands.Site.Servers.Count], ["cluster", "keys", "--timeout", "30"]);
            return (said = result.Output + result.Errors).Contains("in force", StringComparison.Ordinal);
        });
        if (former is not null)
        {
            await hands.RestartEachAsync(static server => server.Settings.Block("streaming").Remove(PreviousKey));
        }

        hands.World.Ledger.Count(former is null ? "operations: key added" : "operations: key changed");
    }
}
