using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Bayou.Hosting;
using Bayou.Workloads;
using Bayou.Workloads.Operators;
using Bayou.Worlds.Command;
using Bayou.Worlds.Simulated;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Bayou.Worlds.Tests;

/// <summary>Small worlds whose servers have a fault built in. <see cref="SabotageTests"/> starts the program with <see cref="Verb"/>.</summary>
internal static class Sabotage
{
    public const string Verb = "sabotage";

    private const int MostWorlds = 60;

    [SuppressMessage("Style", "IDE0052", Justification = "It is there to keep a world alive.")]
    private static World? _keptWorld;

    /// <summary>Prints the symptoms of each world behind its name.</summary>
    public static void Run()
    {
        Run("sound", servers: 1, "Health", Breaking(Part.None), StopAsync);
        Run("quits", servers: 1, "Health", Breaking(Part.Quits), static (_, _) => Task.CompletedTask);
        Run("start", servers: 1, "Health", Breaking(Part.Start), StopAsync);
        Run("stop", servers: 1, "Health", Breaking(Part.Stop), StopAsync);
        Run("early stop", servers: 1, "Health", Breaking(Part.EarlyStop), StopAsync);
        Run("disposal", servers: 1, "Health", Breaking(Part.Disposal), StopAsync);
        Run("forgets", servers: 1, "Health", Breaking(Part.Forgotten), StopAsync);
        Run("keeps", servers: 1, "Health", Breaking(Part.Kept), static (_, _) => Task.CompletedTask);
        Run("last moment", servers: 1, "Health", Breaking(Part.LastMoment), KillWhileItStopsAsync);
        Run("kept world", servers: 1, "Health", Breaking(Part.None), static (world, _) => Task.FromResult(_keptWorld = world));
        Run("late finalizer", servers: 1, "Health", Breaking(Part.None), KeepUntilTheNextCollectionAsync);
        Run("killed while its silo stops", servers: 1, "Health", SlowSilo, KillWhileItsSiloStopsAsync);
        Run("service", servers: 1, "Health", FailingService, StopAsync);
        Console.WriteLine($"exit codes of run: {RunCommand(Part.None)}, {RunCommand(Part.Forgotten)}");
        Run("removal", servers: 3, "Health", Breaking(Part.None), RemoveAsync);
        Run("second removal", servers: 3, "Health", Breaking(Part.None), RemoveTwiceAsync);
        Run("copy", servers: 1, "Backups", Refusing(static (server, path) => server.StartsWith("copy", StringComparison.Ordinal) && path == "/healthz"));
        foreach (var workload in (string[])["Restores", "Buckets", "Objects", "Jobs"])
        {
            // Not each world draws a backup by command.
            var refusing = Refusing(static (_, path) => path.Contains("backup", StringComparison.Ordinal));
            var runs = FindWorlds(servers: 1, workload).Take(MostWorlds).Select(options => WorldRun.Execute(options, faultOf: refusing));
            Print($"backup in {workload}", runs.FirstOrDefault(static run => run.Findings.Count > 0));
        }
    }

    /// <summary>Runs the first world that has so many servers and nothing else, with a script in place of its phases if there is one.</summary>
    private static void Run(string name, int servers, string workload, Func<string, ServerFeature> fault, Func<World, SiteOperator, Task>? script = null)
    {
        Print(name, WorldRun.Execute(FindWorlds(servers, workload).First(), faultOf: fault, script: script is null ? null : PlayAsync));

        async Task PlayAsync(World world)
        {
            world.Main.Servers.ForEach(static server => server.Start());
            await world.WaitAsync(3);
            await script(world, new SiteOperator(world.Workloads[0], world.Main));
            await world.WaitAsync(0.1);
        }
    }

    private static IEnumerable<WorldOptions> FindWorlds(int servers, string workload) =>
        Enumerable.Range(1, 1000).Select(seed => new WorldOptions(seed) { Only = [workload], Storm = TimeSpan.FromSeconds(6) }).Where(drawn =>
        {
            using var empty = new SimulatedStage(drawn.Seed, pool: null);
            return new World(empty, drawn) is { Sites: [var only], Slowness: 1 } && only.Processes.Count == servers && only.Servers.Count == servers;
        });

    private static int RunCommand(Part part)
    {
        var output = Console.Out;
        Console.SetOut(TextWriter.Null);
        var command = RunVerb.Create(options => WorldRun.Execute(options, faultOf: Breaking(part)));
        var exitCode = command.Parse($"--first-seed {FindWorlds(servers: 1, "Health").First().Seed} --seeds 1 --only Health --storm 1").Invoke();
        Console.SetOut(output);
        return exitCode;
    }

    private static void Print(string name, WorldRun? run) =>
        Console.WriteLine($"{name}: {string.Join("; ", (run?.Findings ?? []).Select(static finding => finding.Symptom).DefaultIfEmpty("nothing"))}");

    private static Task StopAsync(World world, SiteOperator hands) => world.Main.Servers[0].Machine.StopAsync();

    private static async Task KillWhileItStopsAsync(World world, SiteOperator hands)
    {
        var stopping = StopAsync(world, hands);
        await world.WaitAsync(0.01);
        await Task.WhenAll(world.Main.Servers[0].Machine.KillAsync(), stopping);
    }

    private static async Task KillWhileItsSiloStopsAsync(World world, SiteOperator hands)
    {
        var stopping = StopAsync(world, hands);
        await world.WaitAsync(3);
        await Task.WhenAll(world.Main.Servers[0].Machine.KillAsync(), stopping);
    }

    /// <summary>As on a busy machine, where the thread of the finalizers is behind.</summary>
    private static async Task KeepUntilTheNextCollectionAsync(World world, SiteOperator hands)
    {
        LateFinalizer.Drop(world);
        await world.WaitAsync(0.01);
        GC.Collect();
    }

    /// <summary>The world is not told of the removal, so to it the server has made that up.</summary>
    private static async Task RemoveAsync(World world, SiteOperator hands)
    {
        var (asked, removed) = (world.Main.Servers[0], world.Main.Servers[2]);
        await hands.CheckHealthAsync();
        removed.TryHold();
        await hands.RunAsync(asked, ["cluster", "remove", removed.Name, "--no-wait"]);
        await hands.RequireAsync("never stops", static () => "", () => Task.FromResult(!removed.Machine.IsRunning));
    }

    /// <summary>The first removal is the world's own, and must not excuse the second.</summary>
    private static async Task RemoveTwiceAsync(World world, SiteOperator hands)
    {
        await hands.CheckHealthAsync();
        var changes = new ClusterChanges(hands, new Random(1));
        await hands.RequireAsync("is never removed", static () => "", () => changes.RemoveAsync(world.Main.Servers[2]));
        await world.WaitAsync(30);
        await RemoveAsync(world, hands);
    }

    private static Func<string, ServerFeature> Breaking(Part part) => _ => new ServerFeature(
        Verb,
        (builder, _) => builder.Services.AddHostedService(provider => new BrokenService(part, provider.GetRequiredService<IHostApplicationLifetime>())),
        static (_, _) => { });

    private static ServerFeature FailingService(string server) =>
        new(Verb, static (builder, _) => builder.Services.AddHostedService(static _ => new BrokenLoop()), static (_, _) => { });

    private static ServerFeature SlowSilo(string server) =>
        new(Verb, AddToSilo: static (silo, _, _) => silo.Services.AddHostedService(static _ => new EndlessLoop()));

    private static Func<string, ServerFeature> Refusing(Func<string, string, bool> isRefused) => name => new ServerFeature(
        Verb,
        static (_, _) => { },
        (server, _) => server.Use((context, next) => isRefused(name, $"{context.Request.Path}") ? Results.NotFound().ExecuteAsync(context) : next(context)));

    private enum Part
    {
        None,
        Quits,
        Start,
        Stop,

        /// <summary>The stop after a start that was cut short.</summary>
        EarlyStop,
        Disposal,

        /// <summary>A task that is dropped at once.</summary>
        Forgotten,

        /// <summary>A task that is kept for a stop that never comes.</summary>
        Kept,

        /// <summary>A task that is dropped when the stop begins.</summary>
        LastMoment,
    }

    [SuppressMessage("ApiDesign", "RS0030", Justification = "No event of the world depends on the collections.")]
    [SuppressMessage("Design", "MA0055", Justification = "The finalizer is the fault.")]
    private sealed class LateFinalizer(World world)
    {
        private readonly int _collections = GC.CollectionCount(GC.MaxGeneration);

        ~LateFinalizer()
        {
            SpinWait.SpinUntil(() => GC.CollectionCount(GC.MaxGeneration) > _collections + 1);
            GC.KeepAlive(world);
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        public static void Drop(World world) => _ = new LateFinalizer(world);
    }

    /// <summary>The host logs the exception of such a service as fatal, and stops in good order.</summary>
    private sealed class BrokenLoop : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await new TaskCompletionSource().Task.WaitAsync(stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new FormatException("The loop is broken");
        }
    }

    /// <summary>Its stop lasts for as long as the host allows.</summary>
    private sealed class EndlessLoop : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => new TaskCompletionSource().Task;
    }

    private sealed class BrokenService(Part broken, IHostApplicationLifetime lifetime) : IHostedService, IDisposable
    {
        private Task _kept = Task.CompletedTask;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            _ = Task.Run(() => Pass(Part.Forgotten), CancellationToken.None);
            _kept = Task.Run(() => Pass(Part.Kept), CancellationToken.None);
            lifetime.ApplicationStopping.Register(() => _ = Task.Run(() => Pass(Part.LastMoment), CancellationToken.None));
            if (broken == Part.Quits)
            {
                lifetime.ApplicationStarted.Register(lifetime.StopApplication);
            }
            else if (broken == Part.Start)
            {
                await new TaskCompletionSource().Task.WaitAsync(lifetime.ApplicationStopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Pass(Part.Start);
            }
            else if (broken == Part.EarlyStop)
            {
                await new TaskCompletionSource().Task.WaitAsync(lifetime.ApplicationStopping);
            }
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            Pass(Part.Stop);
            Pass(Part.EarlyStop);
            return _kept;
        }

        public void Dispose() => Pass(Part.Disposal);

        private void Pass(Part part)
        {
            if (part == broken)
            {
                throw new FormatException($"{part} is broken");
            }
        }
    }
}
