using System.Globalization;
using System.Net;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Bayou.Hosting.Stores;
using Bayou.Records.Network;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.Silo.StoreCommands;
using Bayou.Simulation.Engine;
using Bayou.Workloads.Stages;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>Runs the operator's commands of the program in virtual processes. All commands of a world share their files.</summary>
internal sealed class SimulatedCommands(EventLoop loop, Random random)
{
    private static readonly Lazy<ServiceProvider> Serializers = new(BuildSerializers);

    private readonly SharedFiles _files = new();

    /// <summary>Builds what all worlds share. That queues work on the pool, which the first world that needed it would have as events of its own.</summary>
    public static void Prepare() => _ = Serializers.Value;

    /// <summary>Path of a file or folder that commands may write.</summary>
    public string PathOf(string name) => $"{_files.Root}/{name}";

    public void Copy(string name, string copy) => _files.Copy(PathOf(name), PathOf(copy));

    /// <summary>Starts <c>bayou arguments</c>.</summary>
    /// <param name="process">A new process. To end it kills the command, and <paramref name="done"/> is then never called.</param>
    /// <param name="time">Time of that process.</param>
    /// <param name="network">The network of that process, whose streams can block a <see cref="BlockingLane"/>.</param>
    /// <param name="arguments">A running server is named by <c>--server http://…</c>.</param>
    /// <param name="here">The machine, for a restore into a new store; null for any other command.</param>
    /// <param name="done">Called in an event of the process.</param>
    /// <exception cref="NotSupportedException">The command would need real sockets, timers or files.</exception>
    public void Run(
        VirtualProcess process, TimeProvider time, INetwork network, IReadOnlyList<string> arguments,
        CommandMachine? here, Action<CommandResult> done)
    {
        var line = Complete(arguments, here);
        var lane = new BlockingLane(loop, process);
        var outside = new CommandEnvironment
        {
            Time = time,
            CreateHttpHandler = () =>
            {
                var handler = MonitoringPortConnection.CreateHandler(network);
                handler.UseProxy = false;
                return handler;
            },
            Files = new SimulatedFiles(_files, process, new FilePace(process, lane, new Random(random.Next()))),
            CreateStore = options => Task.FromResult<IImportTarget>(new SimulatedTarget(here!, options, lane, time, new Random(random.Next()))),
            ForBlockingReads = stream => new LaneReadStream(stream, lane),
            Serializers = here is null ? null : Serializers.Value,
        };
        lane.Post(() => _ = RunAsync(process, line, outside, here, done));
    }

    /// <summary>The services are made here, since the container asks the thread pool for help, and blocks, when a fiber's small stack runs low.</summary>
    private static ServiceProvider BuildSerializers()
    {
        var services = SiloContainer.BuildSerializers();
        services.GetRequiredService<GrainTypeResolver>();
        return services;
    }

    /// <summary>Adds the configuration file, or the usual server: without one the command would look into the real variables and contexts.</summary>
    private static string[] Complete(IReadOnlyList<string> arguments, CommandMachine? here)
    {
        var server = arguments.SkipWhile(static word => word is not ("--server" or "-s")).ElementAtOrDefault(1);
        var isSimulated = arguments switch
        {
            [RestoreCommand.Name, ..] => (here is null) == (server is not null),
            [ChannelCommand.Name, "show", ..] => false,
            [ClusterCommand.Name or StreamCommand.Name or ConsumerCommand.Name or ClientCommand.Name or ChannelCommand.Name or MirrorCommand.Name
                or BackupCommand.Name, ..] => here is null,
            _ => false,
        };
        if (!isSimulated || server?.StartsWith("http://", StringComparison.Ordinal) == false
            || arguments.Any(static word => word is "-" or ['@', ..] || word.Contains("s3://", StringComparison.Ordinal)))
        {
            throw new NotSupportedException($"\"bayou {string.Join(' ', arguments)}\" does not run in the simulation.");
        }

        return here is not null ? [.. arguments, "-c", here.ConfigurationPath]
            : server is null ? [.. arguments, "--server", AdminConsole.DefaultServer]
            : [.. arguments];
    }

    private static ConfigurationEnvironment FilesOf(CommandMachine here) => new()
    {
        ReadFile = path => path == here.ConfigurationPath ? here.Configuration : throw new FileNotFoundException(null, path),
        HasFile = path => path == here.ConfigurationPath,
        HasDirectory = static _ => false,

        // A restore listens nowhere, so any address serves.
        ResolveHost = static _ => IPAddress.Loopback,
    };

    private static async Task RunAsync(VirtualProcess process, string[] line, CommandEnvironment outside, CommandMachine? here, Action<CommandResult> done)
    {
        await using var output = new StringWriter(CultureInfo.InvariantCulture);
        await using var errors = new StringWriter(CultureInfo.InvariantCulture);
        int exitCode;
        try
        {
            exitCode = await (here is null
                ? AdminCommand.RunAsync(line, output, errors, outside)
                : RestoreCommand.RunAsync(line[1..], FilesOf(here), output, errors, outside));
        }
        catch (Exception exception)
        {
            await errors.WriteLineAsync($"Unhandled exception. {exception}");
            exitCode = CommandResult.Crashed;
        }

        // A command that was killed while it blocked gets here too. The event is then dropped.
        var result = new CommandResult(exitCode, output.ToString(), errors.ToString());
        process.Schedule(TimeSpan.Zero, () => done(result));
    }
}
