using System.Diagnostics.CodeAnalysis;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Soaks;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads;

/// <summary>Sites, accounts and workloads that a seed has drawn, on a stage.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its sources of cancellation have no timers, and their tokens are read after the end.")]
public sealed class World
{
    private readonly CancellationTokenSource _stormEnded = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource _abandoned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<Workload> _failed = [];
    private readonly Layout _layout;
    private readonly Random _random;
    private readonly long _begun;
    private TimeSpan? _calmSince = TimeSpan.Zero;

    public World(IStage stage, WorldOptions options)
    {
        (Stage, Options, _begun, _random) = (stage, options, stage.Time.GetTimestamp(), Draws.For(options.Seed, nameof(World)));
        Story = new Story(() => Now);
        Ledger = new Ledger(this);
        Tls = Tls.Draw(stage, Draws.For(options.Seed, nameof(Tls)));
        _layout = new Layout(this, Draws.For(options.Seed, nameof(Layout)));
        _layout.Draw();
        Slowness = (_random.Chance(0.15) && stage.IsSimulated) || options.IsSoak ? 8 : 1;
        var drawn = _random.Seconds(20, 40) * Slowness;
        Storm = options.Storm ?? (options.IsSoak ? TimeSpan.FromHours(2) : drawn);
        Soak = options.IsSoak ? new Soak(this) : null;
        Workloads = Catalog.Draw(this);
    }

    public IStage Stage { get; }

    public WorldOptions Options { get; }

    public Story Story { get; }

    public Ledger Ledger { get; }

    /// <summary>Null if no port is encrypted.</summary>
    public Tls? Tls { get; }

    /// <summary>Null in all other worlds.</summary>
    public Soak? Soak { get; }

    /// <summary>Whether a soak measures the servers, or waits to. No fault and no procedure begins then.</summary>
    public bool IsLull => Soak?.IsLull == true;

    public Usage Usage { get; } = new();

    public IReadOnlyList<Workload> Workloads { get; }

    public List<Site> Sites { get; } = [];

    /// <summary>The region that every world has.</summary>
    public Site Main => Sites[0];

    public List<Site> Regions => Sites.FindAll(static site => site.Role == SiteRole.Region);

    public List<Site> Leaves => Sites.FindAll(static site => site.Role == SiteRole.Leaf);

    /// <summary>Accounts of clients: two with logins, or the global one alone. All have JetStream, and cross the connections of leaves.</summary>
    public List<Account> Accounts { get; } = [];

    public bool HasAccounts => !Accounts[0].IsGlobal;

    /// <summary>The system account, whose owner is the administrator.</summary>
    public Account System { get; } = new("SYS");

    public TimeProvider Time => Stage.Time;

    public TimeSpan Now => Time.GetElapsedTime(_begun);

    /// <summary>How long traffic and faults last.</summary>
    public TimeSpan Storm { get; }

    /// <summary>Factor of all pauses. Some worlds last minutes with as much traffic as the others, for outages that are longer than every window.</summary>
    public int Slowness { get; }

    public bool IsStorming => !_stormEnded.IsCancellationRequested;

    public CancellationToken StormEnded => _stormEnded.Token;

    /// <summary>Cancelled when all is checked. Clients end then.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>How long anything may take without faults. A silent line to a leaf is closed after 50 seconds.</summary>
    public TimeSpan Patience { get; } = TimeSpan.FromSeconds(90);

    /// <summary>Whether a wait that began at <paramref name="since"/> has used up the <see cref="Patience"/> since the faults ended.</summary>
    public bool IsOverdue(TimeSpan since) => _calmSince is { } calm && Now - (calm > since ? calm : since) > Patience;

    /// <summary>Waits for a time; false, and at once, if cancelled.</summary>
    public async Task<bool> WaitAsync(TimeSpan time, CancellationToken cancellation)
    {
        await Task.Delay(time, Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return !cancellation.IsCancellationRequested;
    }

    /// <summary>Waits for a time, and throws if the world ends.</summary>
    public Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Time, Ended);

    /// <summary>Waits for a task, and returns whether it has completed in time. Throws if the world ends.</summary>
    public async Task<bool> InTimeAsync(Task task, TimeSpan timeout)
    {
        if (!task.IsCompleted)
        {
            // Not WaitAsync, whose timeout is an exception: those are slow, and many requests get no answer here.
            var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await using var timer = Time.CreateTimer(_ => woken.TrySetResult(), state: null, timeout, Timeout.InfiniteTimeSpan);
            await Task.WhenAny(task, woken.Task);
        }

        Ended.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }

    /// <summary>Asks until a condition holds; false if it is <see cref="IsOverdue">overdue</see>.</summary>
    public async Task<bool> EventuallyAsync(Func<Task<bool>> condition)
    {
        for (var (since, pause) = (Now, 0.05); !await condition(); pause = Math.Min(2, pause * 1.5))
        {
            if (IsOverdue(since))
            {
                return false;
            }

            await WaitAsync(pause);
        }

        return true;
    }

    /// <summary>Adds a process to a site, with the ports that the site's settings ask for. It is not started.</summary>
    public Server AddServer(Site site, string name) => _layout.AddProcess(site, name, isGateway: false);

    /// <summary>Runs work beside the phases. Its exception is a finding.</summary>
    public void Detach(string who, Task work) => _ = ObserveAsync(who, work);

    /// <summary>Has all workloads check a backup that serves again.</summary>
    public Task CheckRestoredAsync(RestoredBackup backup) => ForAllAsync(workload => workload.CheckRestoredAsync(backup));

    /// <summary>
    /// Ends the world at once, for a fault that breaks the promises of all workloads and would never come to rest. Only the findings from before
    /// <paramref name="since"/> stay beside it, and those of servers that end and of messages in another account.
    /// </summary>
    public void Abandon(string symptom, string details, TimeSpan since, Message? message = null)
    {
        Ledger.ReportLast(symptom, details, since, message);
        _abandoned.TrySetResult();
    }

    /// <summary>Lets the workloads add their settings, and writes the configuration files. <see cref="RunAsync"/> begins with this.</summary>
    public void Configure()
    {
        foreach (var workload in Workloads)
        {
            workload.Configure();
        }

        Sites.ForEach(static site => site.Processes.ForEach(static server => server.WriteConfiguration()));
    }

    /// <summary>Runs all phases. The findings are in the <see cref="Ledger"/>, and the servers still run.</summary>
    public async Task RunAsync()
    {
        await await Task.WhenAny(RunPhasesAsync(), _abandoned.Task);
        End(_ended);
    }

    /// <summary>Cancels on the world's own thread, which <c>CancelAsync</c> would leave.</summary>
    private static void End(CancellationTokenSource phase) => phase.Cancel();

    private async Task RunPhasesAsync()
    {
        var sites = Sites.Select(static site => $"{site} ({string.Join(", ", site.Processes)}){string.Concat(site.Hubs.Select(static hub => $" at {hub}"))}");
        Story.Tell("world", $"seed {Options.Seed}: {string.Join("; ", sites)}; accounts {string.Join(", ", Accounts)}{(Tls is null ? "" : $"; {Tls}")}");
        Story.Tell("world", $"workloads {string.Join(", ", Workloads.Select(static workload => workload.Name))}");
        Configure();
        await Task.WhenAll(StartServersAsync(), ForAllAsync(static workload => workload.SetUpAsync()));
        Story.Tell("world", "the storm begins");
        _calmSince = null;
        var working = ForAllAsync(static workload => workload.RunAsync());
        await (Soak?.StormAsync() ?? WaitAsync(Storm, CancellationToken.None));
        Story.Tell("world", "the storm ends");
        _calmSince = Now;
        End(_stormEnded);
        await working;
        _calmSince = Now;
        await ForAllAsync(static workload => workload.SettleAsync());
        await Ledger.CloseAsync();
        await ForAllAsync(static workload => workload.FinishAsync());
        await Ledger.CloseAsync();
    }

    private async Task StartServersAsync()
    {
        var servers = Sites.SelectMany(static site => site.Processes).ToArray();
        _random.Shuffle(servers);
        var isInTurn = _random.Chance(0.3);
        foreach (var server in servers)
        {
            server.Start();
            _calmSince = Now;

            // Servers wait ten seconds for each other before they make their own streams with fewer replicas.
            var pause = !isInTurn ? _random.Seconds(0.001, 0.1) : _random.Chance(0.15) ? _random.Seconds(10, 25) : _random.Seconds(0.1, 10);
            if (isInTurn)
            {
                Story.Tell(server.Name, "starts");
            }

            await WaitAsync(pause, CancellationToken.None);
        }
    }

    /// <summary>Runs a phase. A workload that has failed takes no part in the later ones, and one that never returns fails.</summary>
    private Task ForAllAsync(Func<Workload, Task> phase) => Task.WhenAll(Workloads.Except(_failed).ToList().Select(async workload =>
    {
        if (!await ObserveAsync(workload.Name, LimitAsync(workload, phase)))
        {
            _failed.Add(workload);
        }
    }));

    private async Task LimitAsync(Workload workload, Func<Workload, Task> phase)
    {
        var work = phase(workload);
        if (!await InTimeAsync(work, Storm + (10 * Patience)))
        {
            throw new StuckException($"workload: {workload.Name} never ends", "One of its phases does not return.");
        }

        await work;
    }

    private async Task<bool> ObserveAsync(string who, Task work)
    {
        try
        {
            await work;
            return true;
        }
        catch (OperationCanceledException) when (Ended.IsCancellationRequested)
        {
            return true;
        }
        catch (StuckException stuck)
        {
            Ledger.Report(stuck.Symptom, $"{who}: {stuck.Message}");
        }
        catch (Exception exception)
        {
            Ledger.Report($"workload: {who} throws {exception.GetType().Name}", exception.ToString());
        }

        return false;
    }
}
