using System.Text.Json;

namespace Bayou.TestKit;

/// <summary>One cluster of a super-cluster.</summary>
public sealed record RegionPlan(string Name)
{
    public int Size { get; init; } = 1;

    /// <summary>Executable of its servers: Bayou or a nats-server.</summary>
    public string Program { get; init; } = ServerProgram.Path;

    /// <summary>More connections of each configuration file. Paths are relative to the server's own directory.</summary>
    public string Settings { get; init; } = "";

    /// <summary>More keys of its gateway block.</summary>
    public string GatewayKeys { get; init; } = "";

    /// <summary>The regions that its configuration names; null for all.</summary>
    public IReadOnlyList<string>? Dials { get; init; }
}

/// <summary>The clusters of a super-cluster, as processes on this machine. A server is called by its region and number: <c>east0</c>.</summary>
public sealed class Regions : IAsyncDisposable
{
    private readonly List<Member> _members;

    private Regions(RegionPlan[] plans) => _members = [.. plans.SelectMany(static plan => Enumerable.Range(0, plan.Size).Select(i => new Member(plan, i)))];

    public IEnumerable<ServerProcess> Servers => _members.Select(static member => member.Process).OfType<ServerProcess>();

    public ServerProcess this[string region, int index]
    {
        get => Find(region, index).Process!;
        set => Find(region, index).Process = value;
    }

    /// <summary>Starts the servers, and waits until each reaches every other region.</summary>
    public static async Task<Regions> StartAsync(params RegionPlan[] plans)
    {
        var regions = Begin(plans);
        try
        {
            await Task.WhenAll(regions.Servers.Select(static server => server.ReadyAsync()));
            await regions.JoinedAsync();
            return regions;
        }
        catch (Exception failure)
        {
            var logs = string.Join("\n\n", regions.Servers.Select(static server => server.Log));
            await regions.DisposeAsync();
            throw new InvalidOperationException($"The regions did not join:\n{logs}", failure);
        }
    }

    /// <summary>Starts the servers without waiting for them.</summary>
    public static Regions Begin(params RegionPlan[] plans)
    {
        var regions = new Regions(plans);
        foreach (var member in regions._members)
        {
            regions.Write(member);
            member.Process = ServerProcess.Begin(member.Launch);
        }

        return regions;
    }

    /// <summary>The port at which a server accepts other clusters.</summary>
    public int GatewayPortOf(string region, int index) => Find(region, index).GatewayPort;

    /// <summary>Waits until each running server has a route to the others of its region, and a connection to every other region that runs.</summary>
    public async Task JoinedAsync()
    {
        var running = _members.FindAll(static member => member.Process is { IsRunning: true });
        foreach (var member in running)
        {
            var others = running.Select(static other => other.Plan.Name).Where(name => name != member.Plan.Name).ToHashSet(StringComparer.Ordinal);
            var neighbours = running.Count(other => other.Plan.Name == member.Plan.Name) - 1;
            await member.Process!.WaitForPageAsync("/varz", page => page.GetProperty("remotes").GetInt32() >= neighbours);
            await member.Process.WaitForPageAsync("/gatewayz", page => others.IsSubsetOf(OutboundOf(page)));
        }
    }

    /// <summary>The clusters to which a <c>/gatewayz</c> shows a connection.</summary>
    public static IEnumerable<string> OutboundOf(JsonElement page) => page.GetProperty("outbound_gateways").EnumerateObject().Select(static one => one.Name);

    /// <summary>Writes the configuration files of a region again, for a reload or a new start.</summary>
    public void Change(string region, Func<RegionPlan, RegionPlan> change)
    {
        foreach (var member in _members.Where(member => member.Plan.Name == region))
        {
            member.Plan = change(member.Plan);
            Write(member);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in _members)
        {
            await (member.Process?.DisposeAsync() ?? ValueTask.CompletedTask);
            member.Directory.Dispose();
        }
    }

    private Member Find(string region, int index) => _members.Single(member => member.Plan.Name == region && member.Index == index);

    private void Write(Member member)
    {
        var (plan, launch) = (member.Plan, member.Launch);
        var routes = _members.Where(other => other.Plan.Name == plan.Name).Select(static other => Url(other.ClusterPort));
        var gateways =
            from other in _members
            where other.Plan.Name != plan.Name && plan.Dials?.Contains(other.Plan.Name) is not false
            group Url(other.GatewayPort) by other.Plan.Name into region
            select $"{{ name: {region.Key}, urls: [{string.Join(", ", region)}] }}";
        var cluster = plan.Size == 1
            ? ""
            : $"cluster {{ name: {plan.Name}, listen: \"127.0.0.1:{member.ClusterPort}\", routes: [{string.Join(", ", routes)}] }}";
        File.WriteAllText(launch.ConfigurationFile!, $$"""
            server_name: {{plan.Name}}{{member.Index}}
            listen: "127.0.0.1:{{launch.Port}}"
            http: "127.0.0.1:{{launch.MonitoringPort}}"
            {{cluster}}
            gateway {
              name: {{plan.Name}}
              listen: "127.0.0.1:{{member.GatewayPort}}"
              gateways: [{{string.Join(", ", gateways)}}]
              {{plan.GatewayKeys}}
            }
            {{plan.Settings}}

            """);

        static string Url(int port) => $"\"nats://127.0.0.1:{port}\"";
    }

    private sealed class Member
    {
        public Member(RegionPlan plan, int index)
        {
            (Plan, Index) = (plan, index);
            Launch = new ServerLaunch
            {
                Directory = Directory.Path,
                ConfigurationFile = Directory.File("server.conf"),
                Program = plan.Program,
                IsStreaming = plan.Program == ServerProgram.Path,
            };
        }

        public RegionPlan Plan { get; set; }

        public int Index { get; }

        public TemporaryDirectory Directory { get; } = new();

        public ServerLaunch Launch { get; }

        public int ClusterPort { get; } = FreePort.Find();

        public int GatewayPort { get; } = FreePort.Find();

        public ServerProcess? Process { get; set; }
    }
}
