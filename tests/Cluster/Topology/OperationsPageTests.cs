using System.Text.RegularExpressions;
using Bayou.ClusterTests.Hosting;
using Bayou.ClusterTests.Network;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Runs the examples of the manual that build on each other, from the installation on, in a network where all of their ports are free.</summary>
[Collection(NetworkSwitch.Collection)]
public sealed partial class OperationsPageTests
{
    /// <summary>Beginning of the script: the build under test takes the place of what <c>dotnet publish</c> would make.</summary>
    private const string Beginning = """
        set -e -o pipefail
        trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT
        dotnet() { ln -s "$BUILD" ~/bayou; }

        """;

    /// <summary>An operator on another machine, who has the client port of a server or of a gateway and nothing else.</summary>
    private const string Operator = """
        bayou stream delete ORDERS
        stop a b c
        echo 'accounts { $SYS { users: [ { user: admin, password: secret } ] } }' > clients.conf
        start a 1; start b 2; start c 3
        NODE=g PORT=4229 HTTP=8229 ROUTES=127.0.0.1:6229 bayou -c gateway.conf -P g.pid -l g.log &
        ready 1 2 3 9
        user() { $ELSEWHERE bayou "$@" -s "nats://$ADDRESS:$port"; }
        admin() { $ELSEWHERE env "NATS_URL=nats://admin:secret@$ADDRESS:$port" bayou "$@"; }
        has() { grep -E "$1" > /dev/null; }
        for port in 4221 4229; do
          user cluster status | has 'DISK OF'
          { user cluster drain c 2>&1 || true; } | has 'Only an administrator'
          admin cluster drain c
          for n in 1 2 3; do user stream add "ONE$n"; done
          if admin cluster groups | has 'ONE.* c'; then exit 1; fi
          for n in 1 2 3; do user stream delete "ONE$n"; done
          admin cluster add c
          admin cluster balance
          user stream add ORDERS --replicas 3
          user consumer add ORDERS billing
          for n in 1 2 3; do head -c 400000 /dev/urandom | user req ORDERS; done
          admin cluster transfer ORDERS
          admin cluster keys | has 'ORDERS +0 +0 +3'
          admin client list | has '\$SYS|admin'
          admin backup --to "to$port"
          admin backup "file$port"
          for from in "to$port" "file$port"; do
            user stream delete ORDERS
            admin restore --from "$from" --server "nats://admin:secret@$ADDRESS:$port"
            user consumer list | has billing
            admin cluster keys | has 'ORDERS +0 +0 +3'
          done
          user stream purge ORDERS | has 'loses 3 messages'
          user stream delete ORDERS
        done
        cat a.log b.log c.log | grep -c 'User "admin" of account $SYS at .* ran cluster/drain' | has '^2$'
        stop g a b c

        """;

    /// <summary>The first pages, then those that docs/start/three-servers.md lists, in its order.</summary>
    private static readonly string[] Pages =
    [
        "start/install", "start/one-server", "start/three-servers", "operate/dashboard", "operate/tls", "operate/gateways",
        "operate/monitoring", "operate/backups", "operate/upgrades", "operate/change-cluster", "operate/lost-servers",
    ];

    [Fact]
    [Trait("Stage", "long")]
    public Task Commands_WorkInTheOrderOfThePages() => RunAsync("page", Pages);

    [Theory]
    [InlineData("zones")]
    [InlineData("add-tls")]
    [InlineData("change-key")]
    [InlineData("hourly-backups")]
    [InlineData("remote")]
    [InlineData("move-stream")]
    [Trait("Stage", "long")]
    public Task Commands_WorkOnTheClusterAsItFirstStarts(string page) => RunAsync(page, ["start/install", "start/three-servers", $"operate/{page}"]);

    [Fact]
    [Trait("Stage", "long")]
    public Task Commands_ServeNatsStreaming() => RunAsync("streaming", ["start/install", "start/nats-streaming", "operate/postgresql"], end: "");

    [Fact]
    [Trait("Stage", "long")]
    public Task Commands_BuildTwoRegionsAndKillOne() => RunAsync("regions", ["start/install", "operate/regions"], end: "");

    [Fact]
    [Trait("Stage", "long")]
    public async Task Cluster_IsOperatedFromAnotherNetworkThroughTheClientPortOfAServerOrAGateway()
    {
        Assert.SkipUnless(TapDevice.IsAvailable, "/dev/net/tun is missing.");
        await using var servers = await CreateNetworkAsync("servers");
        await using var elsewhere = await CreateNetworkAsync("operator");
        await using var network = await NetworkSwitch.StartAsync(new Random(1));
        var address = network.AddressOf(await network.ConnectAsync(servers));
        await network.ConnectAsync(elsewhere);
        await RunAsync(
            servers, ["start/install", "start/three-servers", "operate/gateways"],
            $"ADDRESS={address} ELSEWHERE='{string.Join(' ', elsewhere.Wrapper)}'\n{Operator}");
    }

    private static async Task<NetworkNamespace> CreateNetworkAsync(string name)
    {
        (var network, var reason) = await NetworkNamespace.TryCreateAsync(name);
        Assert.SkipWhen(network is null, reason);
        return network;
    }

    private static async Task RunAsync(string name, string[] names, string end = "stop a b c\n")
    {
        Assert.SkipUnless(PostgresServer.IsInstalled && Programs.Have("openssl"), "PostgreSQL or openssl is not installed.");
        await using var network = await CreateNetworkAsync(name);
        await using var database = names.Contains("operate/postgresql") ? await PostgresServer.StartAsync(port: 5432, network.Wrapper) : null;
        await RunAsync(network, names, end);
    }

    private static async Task RunAsync(NetworkNamespace network, string[] names, string end)
    {
        using var home = new TemporaryDirectory();

        var pages = await Task.WhenAll(names.Select(static page => File.ReadAllTextAsync(Page(page), TestContext.Current.CancellationToken)));
        var commands = pages.SelectMany(static page => Commands().Matches(page)).Select(static match => match.Groups["text"].Value).Append(end);
        var script = home.File("page.sh");
        await File.WriteAllTextAsync(script, Beginning + string.Concat(commands), TestContext.Current.CancellationToken);
        (var exitCode, var output) = await Programs.TryAsync(
            [.. network.Wrapper, "env", $"HOME={home.Path}", $"BUILD={Path.GetDirectoryName(ServerProgram.Path)}", "bash", "-x", script],
            home.Path, TimeSpan.FromMinutes(5));

        var logs = Directory.EnumerateFiles(home.Path, "*.log", SearchOption.AllDirectories).Select(static log => $"{log}:\n{File.ReadAllText(log)}");
        Assert.True(exitCode == 0, $"{output}\n{string.Join('\n', logs)}");
    }

    private static string Page(string name)
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Solution.sln")))
        {
            folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("No Solution.sln above the tests.");
        }

        return Path.Combine(folder, "docs", $"{name}.md");
    }

    [GeneratedRegex("^```sh\n(?<text>.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Commands();
}
