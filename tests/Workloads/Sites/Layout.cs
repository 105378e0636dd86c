using System.Text.Json.Nodes;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Sites;

/// <summary>Draws the accounts, sites and servers of a world, and writes the settings that join them.</summary>
internal sealed class Layout(World world, Random random)
{
    /// <summary>Each process more makes a world slower, and few faults need more.</summary>
    private const int MostProcesses = 8;

    private const string HubDomain = "hub";

    private int _processes;

    public void Draw()
    {
        // Claims has a site of its own, so beside it a hub without trucks is enough.
        if (world.Options is { Trucks: > 0 } or { Only: ["Claims"] })
        {
            DrawFleet();
            return;
        }

        if (world.Options.IsSoak)
        {
            DrawSoak();
            return;
        }

        world.Accounts.AddRange(random.Chance(0.55) ? [new Account("A"), new Account("B")] : [new Account(Account.GlobalName)]);
        world.Accounts.ForEach(static account => account.Settings["jetstream"] = "enabled");
        var (hasRegions, leaves) = (random.Chance(0.25), random.Chance(0.4) ? random.Pick(1, 2, 2) : 0);
        var isSmall = hasRegions || leaves > 0;
        var main = Add("east", SiteRole.Region, isSmall ? random.Pick(1, 1, 3) : random.Pick(1, 1, 1, 3, 3, 3, 3, 3, 3, 5));
        if (hasRegions)
        {
            Add("west", SiteRole.Region, leaves > 0 ? 1 : random.Pick(1, 3));
            JoinRegions();
        }

        var leafSize = random.Pick(1, 1, 1, 2, 3);
        for (var number = 1; number <= leaves; number++)
        {
            JoinLeaf(Add($"leaf{number}", SiteRole.Leaf, _processes + leafSize <= MostProcesses ? leafSize : 1));
        }

        if (main.Servers.Count > 1 && _processes < MostProcesses && random.Chance(0.25))
        {
            AddProcess(main, "east-g", isGateway: true);
        }

        foreach (var site in world.Sites)
        {
            JoinCluster(site);
        }

        if (random.Chance(0.15))
        {
            world.Sites.ForEach(static site => site.Settings.Block("streaming")["encryption_key"] = $"first key of {site.Name}");
        }

        if (leaves > 0 && random.Chance(0.25))
        {
            world.Sites.ForEach(static site => site.Settings.Block("feature_flags")["js_ack_fc_v2"] = true);
        }

        SetApart();
    }

    /// <summary>Adds a process with the ports that its site's settings ask for.</summary>
    public Server AddProcess(Site site, string name, bool isGateway)
    {
        var server = new Server(world, site, name, isGateway);
        server.Logged += line => LogWatch.Read(world, server, line);
        server.Settings["server_name"] = name;
        server.Settings["listen"] = server.ListenOf(Port.Clients);
        server.Settings["http"] = server.ListenOf(Port.Monitoring);
        if (isGateway)
        {
            server.Settings.Block("bayou")["role"] = "gateway";
        }
        else
        {
            server.Settings.Block("jetstream")["store_dir"] = server.Machine.StoreDirectory;
        }

        foreach (var (block, port) in new[] { ("cluster", Port.Routes), ("gateway", Port.Regions), ("mqtt", Port.Mqtt), ("websocket", Port.WebSocket) })
        {
            if (site.Settings.ContainsKey(block))
            {
                server.Settings.Block(block)["listen"] = server.ListenOf(port);
            }
        }

        if (world.Leaves.Exists(leaf => leaf.Hubs.Contains(site)))
        {
            server.Settings.Block("leafnodes")["listen"] = server.ListenOf(Port.Leaves);
        }

        site.Processes.Add(server);
        _processes++;
        SetDelays(server);
        return server;
    }

    private void DrawFleet()
    {
        world.Accounts.Add(new Account(Account.GlobalName));
        Add("east", SiteRole.Region, servers: 1);
        for (var number = 1; number <= world.Options.Trucks; number++)
        {
            JoinLeaf(Add($"truck{number}", SiteRole.Leaf, servers: 1));
        }

        SetApart();
    }

    private void DrawSoak()
    {
        world.Accounts.AddRange(new Account("A"), new Account("B"));
        world.Accounts.ForEach(static account => account.Settings["jetstream"] = "enabled");
        Add("east", SiteRole.Region, servers: 3).Servers[0].IsLasting = true;
        Add("west", SiteRole.Region, servers: 1);
        JoinRegions();
        JoinLeaf(Add("leaf1", SiteRole.Leaf, servers: 1));
        JoinLeaf(Add("leaf2", SiteRole.Leaf, servers: 1));
        world.Leaves[0].Servers[0].IsLasting = true;
        JoinCluster(world.Main);
        SetApart();
    }

    /// <summary>Makes the lines between sites long. In a ring of leaves and regions they always are, so that a message that circles costs little.</summary>
    private void SetApart()
    {
        var isRing = world.Leaves.Exists(static leaf => leaf.SpansRegions);
        if (world.Sites.Count > 1 && world.Stage.Offers(StageFault.Network) && (random.Chance(0.4) || isRing))
        {
            world.Sites.ForEach(site => site.Distance = random.Seconds(isRing ? 0.01 : 0.001, 0.03));
            world.Sites.ForEach(site => site.Processes.ForEach(SetDelays));
        }
    }

    private void SetDelays(Server server)
    {
        foreach (var other in world.Sites.Where(site => site != server.Site && server.Site.Distance > TimeSpan.Zero).SelectMany(static site => site.Processes))
        {
            world.Stage.SetDelay(server.Machine, other.Machine, server.DelayTo(other));
        }
    }

    private Site Add(string name, SiteRole role, int servers)
    {
        var site = new Site(name, role);
        site.Settings["system_account"] = world.System.Name;
        site.Settings.Block("jetstream");
        site.Settings.Block("streaming")["cluster_id"] = name;
        site.Settings.Block("bayou")["remote_admin"] = true;
        world.Sites.Add(site);
        for (var number = 1; number <= servers; number++)
        {
            AddProcess(site, $"{name}-{number}", isGateway: false);
        }

        return site;
    }

    private void JoinCluster(Site site)
    {
        if (site.Processes.Count == 1)
        {
            return;
        }

        var cluster = site.Settings.Block("cluster");
        cluster["name"] = site.Name;

        // A first password takes a restart of every server, and a new one only reloads.
        var login = random.Chance(0.3) || !site.MayRestart ? "route:first-password@" : "";
        cluster["routes"] = site.Servers.Select(server => $"nats://{login}{server.AddressOf(Port.Routes)}").ToJson();
        if (login.Length > 0)
        {
            cluster["authorization"] = new JsonObject { ["user"] = "route", ["password"] = "first-password" };
        }

        site.Processes.ForEach(static server => server.Settings.Block("cluster")["listen"] = server.ListenOf(Port.Routes));

        // The other clusters form from their routes.
        if (random.Chance(0.3))
        {
            site.Servers.ForEach(server => server.Settings.Block("streaming")["cluster"] = new JsonObject
            {
                ["node_id"] = server.Name,
                ["peers"] = site.Servers.Select(static peer => peer.Name).ToJson(),
            });
        }
    }

    private void JoinRegions()
    {
        foreach (var site in world.Regions)
        {
            var block = site.Settings.Block("gateway");
            block["name"] = site.Name;
            world.Regions.ForEach(region => block.List("gateways").Add(new JsonObject
            {
                ["name"] = region.Name,
                ["urls"] = region.Servers.Select(static server => $"nats://{server.AddressOf(Port.Regions)}").ToJson(),
            }));
            site.Processes.ForEach(static server => server.Settings.Block("gateway")["listen"] = server.ListenOf(Port.Regions));
        }
    }

    private void JoinLeaf(Site leaf)
    {
        leaf.Settings.Block("jetstream")["domain"] = leaf.Name;
        world.Regions.ForEach(static region => region.Settings.Block("jetstream")["domain"] = HubDomain);
        leaf.Hubs.AddRange(random.Chance(0.6) ? world.Regions : [random.Pick(world.Regions)]);
        var hubs = leaf.Hubs.SelectMany(static hub => hub.Servers).ToList();
        hubs.ForEach(static hub => hub.Settings.Block("leafnodes")["listen"] = hub.ListenOf(Port.Leaves));
        foreach (var account in world.Accounts)
        {
            var login = leaf.HubLogins[account] = account.IsGlobal ? account.Owner : account.AddUser($"{leaf.Name}-{account.Name}");
            var remote = new JsonObject { ["urls"] = hubs.Select(hub => $"nats-leaf://{login.InUrl}{hub.AddressOf(Port.Leaves)}").ToJson() };
            if (!account.IsGlobal)
            {
                remote["account"] = account.Name;
            }

            leaf.Settings.Block("leafnodes").List("remotes").Add(remote);
        }
    }
}
