using System.Diagnostics.Metrics;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Stan;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Embedded;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Postgres;
using Bayou.Records.Network;
using Bayou.Replication;
using Bayou.Silo;
using Bayou.Silo.Gateways;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Run;
using Bayou.Storage;
using Bayou.Workloads;
using Bayou.Worlds.Simulated.Databases;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// One run of <c>bayou -c file</c> on a virtual machine. It takes the place of <see cref="ServerProcess"/>, which deals with the real process: the server
/// itself is built by the same code, with the machine's time, disk and network.
/// </summary>
internal sealed class SimulatedServer : IReplicaScheduler, ILogTarget
{
    private static readonly FileBudget Files = FileBudget.Of(0);

    private readonly SimulatedMachine _machine;
    private readonly Random _random;
    private readonly VirtualTime _time;
    private readonly INetwork _network;
    private readonly SiloWork _work;
    private WebApplication? _server;
    private PauseWatch? _pauses;
    private string _lastLine = "";

    /// <summary>Whether a signal or a reload has told it to stop.</summary>
    private bool _mayStop;

    /// <summary>Whether it takes itself for removed from its cluster. Only the world knows whether an operator has asked for that.</summary>
    private bool _isVacated;

    /// <summary>Whether it has stopped, and is closing its store.</summary>
    private bool _isClosing;

    public SimulatedServer(SimulatedMachine machine)
    {
        (_machine, _random) = (machine, new Random(machine.Random.Next()));
        var stallShare = _random.Pick(0, 0.001, 0.02);
        Process = new VirtualProcess(machine.Stage.Loop, machine.Name)
        {
            Faulted = OnFaulted,
            DrawQueueTime = () => _random.Exponential(TimeSpan.FromMicroseconds(_random.Chance(stallShare) ? 2000 : 10)),
        };
        _time = new VirtualTime(machine.Clock, Process);
        _network = machine.Stage.Internet.Attach(machine.Ip, Process);
        _work = new SiloWork(machine.Stage.Loop, Process, machine.Disk, isCoarse: _random.Chance(0.8));
        Process.Schedule(_random.Seconds(0.1, 0.5), Open);
    }

    public VirtualProcess Process { get; }

    /// <summary>SIGSTOP.</summary>
    public void Freeze()
    {
        _pauses?.Forget();
        Process.Pause();
    }

    /// <summary>SIGTERM.</summary>
    public void Terminate() => Process.Schedule(TimeSpan.Zero, () =>
    {
        if (_server is null)
        {
            Process.End();
        }
        else
        {
            _mayStop = true;
            _server.Lifetime.StopApplication();
        }
    });

    /// <summary>SIGHUP. A server that has not read its file yet needs none, and one that has but cannot take it yet gets it later.</summary>
    public void Reload() => Process.Schedule(_server is null ? TimeSpan.FromSeconds(1) : TimeSpan.Zero, () =>
    {
        if (_server is null)
        {
            Reload();
        }
        else
        {
            _server.Services.GetRequiredService<ConfigReloader>().Reload();
        }
    });

    void IReplicaScheduler.Schedule(IThreadPoolWorkItem worker) => ThreadPool.UnsafeQueueUserWorkItem(worker, preferLocal: false);

    void IReplicaScheduler.StartJournal(ISiloStore store)
    {
        if (store.Files is { } files)
        {
            _work.DriveJournal(files);
        }
        else
        {
            store.Start();
        }
    }

    void IReplicaScheduler.RunLong(Func<Task> job) => _work.RunLong(job);

    Task ILogTarget.WriteAsync(LogLine line, bool withTime)
    {
        var formatted = line.Format(processId: 0, withTime: false);
        var text = _lastLine = formatted[(formatted.IndexOf(' ', StringComparison.Ordinal) + 1)..];
        _machine.Stage.Tell(() => _machine.Logged?.Invoke(text));
        return Task.CompletedTask;
    }

    Task ILogTarget.FlushAsync() => Task.CompletedTask;

    ValueTask IAsyncDisposable.DisposeAsync() => ValueTask.CompletedTask;

    private LoadResult Load() => ServerConfiguration.Load(["-c", _machine.ConfigurationPath], new ConfigurationEnvironment
    {
        ReadFile = path => path == _machine.ConfigurationPath ? _machine.Configuration : throw new FileNotFoundException(null, path),
        HasFile = path => path == _machine.ConfigurationPath,
        HasDirectory = static _ => false,
        Databases = PostgresDriver.Instance,
        ResolveHost = host => _machine.Stage.Internet.FindAddresses(host).FirstOrDefault(),
    });

    private void Open()
    {
        var loaded = Load();
        if (loaded.Options is not { } options)
        {
            Die($"The configuration is refused: {loaded.ErrorOutput}");
            return;
        }

        if (options.Role == ServerRole.Gateway)
        {
            Build(loaded, options, store: null, notes: null);
            return;
        }

        if (options.Streaming.Store == StoreKind.Sql)
        {
            var notes = new OperatorNotes();
            DatabaseClient.Open(_machine, Process, _time, Fail, notes.Add, store => Build(loaded, options, store, notes));
            return;
        }

        var (place, disk) = (new DirectoryLocation(options, Files), _machine.Disk.Mount(static time => BlockingLane.Running?.Wait(time)));
        Process.Ended += disk.Detach;
        _work.RunBlocking(() =>
        {
            var store = place.Open(disk, _machine.Sizes, Fail, _time);
            Process.Schedule(TimeSpan.Zero, () => Build(loaded, options, store, place.Notes));
        });
    }

    private void Build(LoadResult loaded, ServerOptions options, ISiloStore? store, OperatorNotes? notes)
    {
        var source = new ConfigSource(options, Files, Load);
        ServerFeature[] features = [new("Simulation", Adopt, NotePages), PostgresDriver.Feature, _machine.Stage.Orleans.FeatureFor(_machine.Ip, Process)];
        features = _machine.Stage.FaultOf is { } faultOf ? [.. features, faultOf(_machine.Name)] : features;
        options = options with
        {
            Gateway = Files.Apply(options.Gateway, out _),
            Peers = store is null ? null : options.Peers?.For(store.Identity.Silo),
            Streaming = options.Streaming with { BackupReadBytes = (int)_machine.Sizes.SegmentBytes / _random.Pick(1, 16) },
        };
        var server = _server = store is null
            ? GatewayHost.Build(options, loaded.Configuration, source, features)
            : ServerHost.Build(options, loaded.Configuration, source, store, Fail, features);
        KestrelHeartbeat.Remove(server.Services);

        // The runtime keeps a list of all meters, which would keep every server that has ever run.
        Process.Ended += server.Services.GetRequiredService<IMeterFactory>().Dispose;
        notes?.WriteTo(server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory));
        server.Services.GetRequiredService<ConfigReloader>().Restart = _ => Restart(server);
        _ = ServeAsync(server, loaded.Warnings);
    }

    private void Adopt(WebApplicationBuilder builder, ServerOptions options)
    {
        var services = builder.Services;
        services.Replace(ServiceDescriptor.Singleton<IHostLifetime, EmbeddedLifetime>());
        services.Replace(ServiceDescriptor.Singleton<TimeProvider>(_time));
        services.Replace(ServiceDescriptor.Singleton(_network));
        services.Replace(ServiceDescriptor.Singleton<AccountFiles>(new SimulatedAccountFiles(_machine.AccountsDisk.Mount())));
        services.AddSingleton<IReplicaScheduler>(this);
        services.Replace(ServiceDescriptor.Singleton<ILoggerProvider>(_ => new ServerLoggerProvider(options.Logging, _ => this, _time)));
        services.Replace(ServiceDescriptor.Singleton<IProcessUsage, FixedUsage>());
        services.AddSingleton<Func<FileDescriptors?>>(static () => new FileDescriptors(OpenCount: 100, MaxCount: 65_536));

        // A moment later, so that the log has the reason.
        services.Replace(ServiceDescriptor.Singleton<ProcessExit>(_ => Process.Schedule(TimeSpan.FromMilliseconds(20), () => Die(_lastLine))));
        services.Replace(ServiceDescriptor.Singleton<ProcessRestart>(() => Process.Schedule(TimeSpan.FromMilliseconds(20), RestartAtOnce)));

        // The host would time its stop by the real clock.
        services.Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
    }

    private void NotePages(WebApplication server, ServerOptions options) => server.Use((context, next) =>
    {
        _machine.Stage.Pages.Add(context.Request.Path.ToString());
        return next(context);
    });

    private async Task ServeAsync(WebApplication server, IReadOnlyList<string> warnings)
    {
        var told = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stopping = server.Lifetime.ApplicationStopping;
        stopping.Register(() =>
        {
            Process.Schedule(ServerProcess.StopLimit, EndAfterStop);
            told.SetResult();
        });
        try
        {
            server.Services.GetService<ReplicaHost>()?.Vacated += () => _isVacated = true;
            await ServerHost.StartAsync(server, warnings, tooFewFiles: null, CancellationToken.None);
            RequireKnownStreams(server);
            WatchPauses(server);
            await told.Task;
            await StopAsync(server);
        }
        catch (Exception failure) when (stopping.IsCancellationRequested && ServerProcess.IsCutShort(failure))
        {
            // The program ends in good order all the same, as when it is stopped while it waits for its cluster.
            Log($"[WRN] The start was cut short: {failure.GetBaseException().Message}");
            await LeaveAsync(server);
        }
        catch (Exception failure)
        {
            Die($"Failed to start: {failure}");
        }

        Process.Schedule(TimeSpan.Zero, EndAfterStop);
    }

    /// <summary>As in the program, a failed stop is an error in the log, and a failed disposal is a crash.</summary>
    private async Task StopAsync(WebApplication server)
    {
        try
        {
            using var limit = new CancellationTokenSource(CommonServices.ShutdownTimeout, _time);
            await server.StopAsync(limit.Token);
            _isClosing = true;
            await server.DisposeAsync();
        }
        catch (Exception failure) when (!_isClosing)
        {
            Log($"[ERR] The stop has failed: {failure}");
        }
        catch (Exception crash)
        {
            Die($"Unhandled exception. {crash}");
        }
    }

    /// <summary>The program closes its log, stops what has started, and crashes if that fails in an unknown way.</summary>
    private async Task LeaveAsync(WebApplication server)
    {
        try
        {
            await ((ServerLoggerProvider)server.Services.GetRequiredService<ILoggerProvider>()).DisposeAsync();
            await ServerProcess.StopPartlyStartedAsync(server, _time);
        }
        catch (Exception crash)
        {
            Die($"Unhandled exception. {crash}");
        }
    }

    /// <summary>Work that is unwound after a kill logs nothing.</summary>
    private void Log(string line)
    {
        if (Process.IsAlive)
        {
            _machine.Stage.Tell(() => _machine.Logged?.Invoke(line));
        }
    }

    /// <summary>Scripts publish as soon as the log says that streaming is ready, and would find no stream.</summary>
    private void RequireKnownStreams(WebApplication server)
    {
        if (server.Services.GetService<JetStreamGateway>() is { Ready.IsCompleted: false } && server.Services.GetService<StanGateway>() is { HasServed: true })
        {
            _machine.Stage.Found?.Invoke("start: is ready before it knows its streams", $"{_machine.Name} has not heard from its catalog.");
        }
    }

    private void WatchPauses(WebApplication server)
    {
        if (server.Services.GetService<ReplicaHost>() is { } host)
        {
            _pauses = new PauseWatch(_machine.Stage.Loop, host.Pins, wait => _machine.Stage.Found?.Invoke(
                "backup: holds publishers up for more than 100 ms", $"{_machine.Name} has paused for {wait.TotalMilliseconds:F0} ms."));
            Process.Executed += _pauses.Look;
        }
    }

    /// <summary>A reload that needs a new start replaces the program in its process.</summary>
    private void Restart(WebApplication server)
    {
        Process.Ended += () => _machine.Stage.Tell(_machine.Start);
        _mayStop = true;
        server.Lifetime.StopApplication();
    }

    /// <summary>A server that joins another cluster replaces its program without a stop.</summary>
    private void RestartAtOnce()
    {
        Process.End();
        _machine.Stage.Tell(_machine.Start);
    }

    /// <summary>The host also stops in good order when one of its background services has thrown.</summary>
    private void EndAfterStop()
    {
        if (_mayStop)
        {
            Process.End();
        }
        else
        {
            Die(_isVacated ? "It stops for a removal.\nThe exit code is 0." : $"It stops without a reason.\n{_lastLine}");
        }
    }

    private void OnFaulted(Exception crash)
    {
        // A real store waits for its journal's thread before it closes the disk. Here the journal may still be in a sync, and then finds the disk closed.
        if (_isClosing && crash is PowerCutException)
        {
            EndAfterStop();
        }
        else
        {
            Die($"Unhandled exception. {crash}");
        }
    }

    private void Fail(Exception reason) => Die(reason is DiskFailureException ? reason.Message : reason.ToString());

    private void Die(string reason)
    {
        if (Process.IsAlive)
        {
            Process.End();
            _machine.Stage.Tell(() => _machine.Died?.Invoke(reason));
        }
    }
}
