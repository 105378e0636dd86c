using System.Diagnostics;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Leftovers;

/// <summary>Things that end leave nothing behind, neither in a server alone nor in a gateway process and the server behind it.</summary>
public sealed class LeftoversTests(ITestOutputHelper output) : IDisposable
{
    private const int Warming = 20;
    private const string Wildcards = "bayou { wildcard_subscriptions: true }";

    /// <summary>A process at rest has a few objects more or less from one moment to the next: timers, heartbeats, calls under way.</summary>
    private const int Noise = 20;

    /// <summary>Parts of the names of types that are kept on purpose, with how many objects of a type there may be.</summary>
    private static readonly (string Name, int Limit)[] Limited =
    [
        // The 1,024 matches that an account keeps of the last subjects, with those subjects.
        ("Routing.MatchResult", 2 * 1024), ("System.Byte[]", 2 * 1024), ("Subscription[]", 2 * 1024), ("Routes.RouteConnection[]", 2 * 1024),

        // Each protocol keeps as many publishers as it has needed at once, up to 1,024. Here 50 clients work at a time.
        ("Routing.InternalPublisher", 2 * 64), ("Routing.MessageDispatcher", 2 * 64),

        // Pools of Orleans and .NET, which grow to the most calls that were ever under way at once.
        ("Orleans.Serialization.Invocation.ResponseCompletionSource", 1000), ("Orleans.Networking.Shared.MemoryPool", 5000), ("CallbackNode", 5000),
        ("Pipelines.BufferSegment", 1000),

        // The array pool of .NET has one of these for each thread and type of element. Threads that stay would show by themselves.
        ("SharedArrayPoolThreadLocalArray", 200),

        // A concurrent dictionary that has been large keeps up to 1,024 locks.
        ("System.Object", 4 * 1024),

        // The client of Orleans has 8,192 slots for the ways to grains, and a silo keeps ten minutes of its own health.
        ("System.WeakReference", 8192), ("LocalSiloHealthEvent", 600), ("Generic.List", 600), ("System.TimeSpan", 600),

        // .NET notes types and methods when they are first used, and metrics their first hundred sets of labels.
        ("System.Reflection.", 1000), ("System.RuntimeType", 1000), ("System.Signature", 1000), ("System.Threading.ContextCallback", 100),
        ("TagStorage", 200), ("Generic.KeyValuePair", 200),

        // Over a thousand strings come once, whether there are 200 rounds or 2,000. One for each of the 2,000 is still above the limit.
        ("System.String", 1800),
    ];

    private readonly TemporaryDirectory _directory = new();
    private readonly Tenants _tenants = new();

    /// <summary>So few rounds show a leak of any type but the limited ones, which takes the long form.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public Task Nothing_is_kept_by_accident() => CheckAsync(Things.All, rounds: 200);

    [Fact]
    [Trait("Stage", "long")]
    public Task Nothing_is_kept_beyond_its_limit() => CheckAsync(Things.All, rounds: 2000);

    [Fact]
    [Trait("Stage", "long")]
    public Task Nothing_is_kept_of_rarer_things() => CheckAsync(Things.Variants, rounds: 2000);

    /// <summary>Both at once, since most of the time goes by waiting.</summary>
    private async Task CheckAsync((string Name, Func<Things, int, Task> MakeAndEnd)[] kinds, int rounds)
    {
        var routes = FreePort.Find();
        await using var alone = await StartAsync("alone", Wildcards, "");
        await using var server = await StartAsync(
            "server", $"cluster {{ listen: \"127.0.0.1:{routes}\" }}\n{Wildcards}", "cluster { node_id: one, bootstrap: true }");
        await using var gateway = await StartAsync(
            "gateway",
            $"cluster {{ listen: \"127.0.0.1:-1\", routes: [ \"nats-route://127.0.0.1:{routes}\" ] }}\nbayou {{ role: gateway, wildcard_subscriptions: true }}",
            streaming: null);
        await Task.WhenAll(MakeAndEndAllAsync(kinds, rounds, alone), MakeAndEndAllAsync(kinds, rounds, gateway, server));
    }

    public void Dispose()
    {
        _tenants.Dispose();
        _directory.Dispose();
    }

    /// <summary>Types of which there are more than before.</summary>
    private static IEnumerable<string> Grown(LiveObjects live, Dictionary<string, int> before) =>
        from type in live.Count()
        let growth = type.Value - before.GetValueOrDefault(type.Key)
        let name = type.Key.Split('<', '`')[0]
        where growth > Limited.Where(known => name.Contains(known.Name, StringComparison.Ordinal)).Select(static known => known.Limit).Append(Noise).Max()
        orderby growth descending
        select $"{growth} {type.Key}";

    /// <summary>Clients connect to the first process.</summary>
    private async Task MakeAndEndAllAsync((string Name, Func<Things, int, Task> MakeAndEnd)[] kinds, int rounds, params ServerProcess[] processes)
    {
        await using var things = await Things.PrepareAsync(processes[0].Port, processes.Length, _tenants);
        await MakeAndEndAsync(things, kinds, Warming);
        var objects = processes.Select(static process => new LiveObjects(process.ProcessId)).ToList();
        var before = objects.ConvertAll(static live => live.Count());
        await MakeAndEndAsync(things, kinds, rounds);

        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        List<string> left;
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(5), TestContext.Current.CancellationToken);
            left = [.. objects.Zip(before, processes).SelectMany(static one => Grown(one.First, one.Second).Select(type => $"{one.Third.Port}: {type}"))];
        }
        while (left.Count > 0 && !timeout.IsCancellationRequested);

        left.ForEach(output.WriteLine);
        Assert.Empty(left);
    }

    private async Task MakeAndEndAsync(Things things, (string Name, Func<Things, int, Task> MakeAndEnd)[] kinds, int count)
    {
        foreach (var (name, makeAndEnd) in kinds)
        {
            var begun = Stopwatch.GetTimestamp();
            await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 50 }, async (i, _) => await makeAndEnd(things, i));
            output.WriteLine($"{count} {name}: {Stopwatch.GetElapsedTime(begun).TotalSeconds:0.0} s");
        }
    }

    /// <summary>Without <paramref name="streaming"/> the process has no store.</summary>
    private async Task<ServerProcess> StartAsync(string name, string settings, string? streaming)
    {
        // Closed connections are kept on purpose, up to max_closed_clients; so are the ids of messages, for the duplicate window, and these have none.
        // These servers work for minutes, so they optimize their code at once, unlike those of other tests.
        var launch = new ServerLaunch
        {
            Directory = _directory.Path,
            ConfigurationFile = _directory.File(name + ".conf"),
            Wrapper = ["env", "-u", "DOTNET_TC_CallCountingDelayMs"],
        };
        var store = streaming is null ? "" : $$"""
            dir: "{{_directory.File(name)}}", hb_interval: "5s", hb_fail_count: 2
            store_limits { max_channels: 0, max_subs: 0, channels { "brief.*": { max_inactivity: "1s" } } }
            {{streaming}}
            """;
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            jetstream: enabled
            max_closed_clients: 10
            {{_tenants.Configure(_directory.File(name + "-accounts"))}}
            {{settings}}
            streaming { {{store}} }
            """);
        return await ServerProcess.StartAsync(launch);
    }
}
