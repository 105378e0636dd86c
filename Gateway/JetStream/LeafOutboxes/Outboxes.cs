using System.Runtime.CompilerServices;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Limits;
using Bayou.Records;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Keeps an outbox for each remote with <c>forward</c>. Forwards it while this server is connected to the hub and is the chosen forwarder.</summary>
/// <param name="catalog">The streams.</param>
/// <param name="find">Finds the JetStream of an account.</param>
/// <param name="hubs">The connections.</param>
/// <param name="settings">The remotes.</param>
/// <param name="services">The services of the outboxes.</param>
/// <param name="standing">Gets the reason why an outbox is not forwarded.</param>
/// <param name="application">Signals a stop early enough to end all calls, for which the silo would wait.</param>
/// <param name="logger">The log.</param>
internal sealed partial class Outboxes(
    StreamCatalog catalog, Func<string, JetStreamApi> find, HubConnections hubs, CurrentSettings settings, OutboxServices services, StandingJobs standing,
    IHostApplicationLifetime application, ILogger<Outboxes> logger) : BackgroundService
{
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Each also serves as the version of its remote's jobs: connections know their remote by reference, so equal settings are not enough.</summary>
    private readonly ConditionalWeakTable<LeafRemote, Opening> _openings = [];

    /// <summary>Completes when the outboxes of the start exist, or have been refused. Messages that are published earlier may be lost.</summary>
    public Task Opened => _opened.Task;

    private IEnumerable<LeafRemote> Remotes => settings.Options.Leaves.Remotes.Where(static remote => remote.Forward is not null);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        await catalog.Known.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var supervisor = new JobSupervisor(standing, services.Time, Chance.Random);
        await supervisor.RunAsync(() => ListJobs(supervisor), () => hubs.Changed, end.Token);
    }

    private List<Job> ListJobs(JobSupervisor supervisor)
    {
        List<OutboxJob> jobs = [.. Remotes.Select(remote => new OutboxJob(this, remote, OpeningOf(remote), supervisor, hubs, logger))];
        if (jobs.TrueForAll(static job => job.HasTried))
        {
            _opened.TrySetResult();
        }

        return [.. jobs, .. Remotes.Where(NeedsSettings).Select(remote => new SettingsJob(this, remote, OpeningOf(remote), logger))];
    }

    private Opening OpeningOf(LeafRemote remote) => _openings.GetValue(remote, static _ => new Opening());

    private bool NeedsSettings(LeafRemote remote) => OpeningOf(remote).Last?.NeedsSettings(remote.Forward!, settings.Options.MaxPayloadBytes) is true;

    private OutboxOwners OwnersIn(string account) => new(settings.Options.Leaves.Remotes, account);

    private List<StreamConfig> ListOutboxes(string account) =>
    [
        .. from stream in catalog.All
           let key = ChannelKey.Parse(stream.Name)
           where key.Account == account && ForwardOptions.IsOutbox(key.Name)
           select SettingsCodec.ConfigOf(AccountStreams.Shown(stream)),
    ];

    /// <summary>Whether an outbox can still be used: its stream has not been deleted, and no reload has replaced its account.</summary>
    private bool IsUsable(Outbox outbox, LeafRemote remote) => outbox.Exists && outbox.Api == find(remote.Account);

    private async Task<Outbox> OpenAsync(LeafRemote remote, CancellationToken end)
    {
        var options = remote.Forward!;
        var name = OwnersIn(remote.Account).Choose(options, ListOutboxes(remote.Account));
        var outbox = await Outbox.OpenAsync(
            find(remote.Account), name, options, settings.Options.MaxPayloadBytes, hubs.FindOtherForward(remote.Account), services).WaitAsync(end);
        OpeningOf(remote).Last = outbox;
        if (outbox.Refusal is null)
        {
            LogOpened(logger, options.Subjects, remote.Account, name, remote);
        }

        return outbox;
    }

    private Forwarder CreateForwarder(Outbox outbox, LeafRemote remote, JobStatus status)
    {
        var (announcements, hasWarned) = (new SetAsideLimit(), false);
        return new Forwarder(outbox, remote.Forward!, services.Time, status, Announce, WarnOfGuess);

        void WarnOfGuess()
        {
            if (!hasWarned)
            {
                hasWarned = true;
                LogUnnamed(logger, remote);
            }
        }

        void Announce(ulong sequence, string reason)
        {
            if (announcements.TryTake(services.Time.GetElapsedTime(0)))
            {
                LogSetAside(logger, remote, sequence, outbox.Name, reason);
                outbox.Api.Advisories.Tell(StreamEvent.SetAside(outbox.Name, origin: null, sequence, reason));
            }
        }
    }

    private void WarnIfLeft(string account, string? stream)
    {
        if (ListOutboxes(account).Find(outbox => outbox.Name == stream) is { } left && !OwnersIn(account).MayOwn(left))
        {
            LogLeft(logger, left.Name, account);
        }
    }

    [LoggerMessage(3260, LogLevel.Information, "Messages on {Subjects} in account {Account} are stored in {Stream} and forwarded to {Remote}")]
    private static partial void LogOpened(ILogger logger, IReadOnlyList<string> subjects, string account, string stream, LeafRemote remote);

    [LoggerMessage(3261, LogLevel.Warning, "Forwarding to {Remote} is stuck, retrying: {Problem}")]
    private static partial void LogProblem(ILogger logger, LeafRemote remote, string problem);

    [LoggerMessage(3262, LogLevel.Warning, "Stream {Stream} in account {Account} is no longer forwarded, and keeps its messages until forward is back")]
    private static partial void LogLeft(ILogger logger, string stream, string account);

    [LoggerMessage(3268, LogLevel.Warning, "Forwarding to {Remote} has set aside message {Sequence} of {Stream}: {Reason}")]
    private static partial void LogSetAside(ILogger logger, LeafRemote remote, ulong sequence, string stream, string reason);

    [LoggerMessage(3269, LogLevel.Warning,
        "The hub {Remote} has no domain and names no stream, so messages are lost if only a stream of another leaf acknowledges them. "
        + "Set \"stream\" or \"domain\" in forward, or give the hub a domain")]
    private static partial void LogUnnamed(ILogger logger, LeafRemote remote);

    /// <summary>How far the outbox of one remote has been opened.</summary>
    private sealed class Opening
    {
        private volatile Outbox? _last;

        public TaskCompletionSource FirstTry { get; } = new();

        /// <summary>The outbox as it was last opened; null before that.</summary>
        public Outbox? Last
        {
            get => _last;
            set => _last = value;
        }
    }

    /// <summary>Updates an outbox that lacks the settings, again while it refuses them. Its messages are forwarded meanwhile.</summary>
    private sealed class SettingsJob(Outboxes owner, LeafRemote remote, Opening opening, ILogger logger)
        : Job(HubConnections.SettingsJobOf(remote), opening, remote.ToString())
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            if (owner.NeedsSettings(remote) && await owner.OpenAsync(remote, end) is { Refusal: { } refusal } outbox)
            {
                throw new IOException($"the stream {outbox.Name} keeps its former settings: {refusal}");
            }

            // The job ends by leaving the list, so that it can begin again.
            return false;
        }

        public override JobFailure Judge(Exception exception) => exception.IsFailedCall() ? JobFailure.Passing : base.Judge(exception);

        public override void LogStanding(string reason) => LogProblem(logger, remote, reason);
    }

    /// <summary>Opens the outbox of one remote, also after it was deleted, and forwards it over one connection after the other.</summary>
    private sealed class OutboxJob(Outboxes owner, LeafRemote remote, Opening opening, JobSupervisor supervisor, HubConnections hubs, ILogger logger)
        : Job(HubConnections.JobOf(remote), opening, remote.ToString())
    {
        private (Outbox Outbox, Forwarder Forwarder)? _open;
        private Task _hubsChanged = Task.CompletedTask;

        public bool HasTried => opening.FirstTry.Task.IsCompleted;

        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            try
            {
                var forwarder = await OpenAsync(status, end);
                _hubsChanged = hubs.Changed;
                if (hubs.Find(remote) is { } hub)
                {
                    await ForwardAsync(forwarder, hub, end);
                }

                return false;
            }
            catch (Exception exception) when (exception is IOException || exception.IsFailedCall())
            {
                throw new IOException($"the stream {remote.Forward!.Stream} cannot be used: {exception.Message}", exception);
            }
        }

        /// <summary>Stops waiting when a hub has connected, or this server may have become the forwarder.</summary>
        public override async Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end)
        {
            await Task.WhenAny(_hubsChanged, Task.Delay(usual, time, end));
            _hubsChanged = hubs.Changed;
        }

        public override Task CloseAsync()
        {
            owner.WarnIfLeft(remote.Account, _open?.Outbox.Name);
            return Task.CompletedTask;
        }

        public override void LogStanding(string reason) => LogProblem(logger, remote, reason);

        private async Task<Forwarder> OpenAsync(JobStatus status, CancellationToken end)
        {
            try
            {
                if (_open is not { } open || !owner.IsUsable(open.Outbox, remote))
                {
                    var outbox = await owner.OpenAsync(remote, end);
                    _open = open = (outbox, owner.CreateForwarder(outbox, remote, status));
                    status.Proceed();
                }

                return open.Forwarder;
            }
            finally
            {
                if (opening.FirstTry.TrySetResult())
                {
                    supervisor.Wake();
                }
            }
        }

        /// <summary>Forwards until the connection has ended, or another server has become the forwarder.</summary>
        private async Task ForwardAsync(Forwarder forwarder, HubConnection hub, CancellationToken end)
        {
            using var turn = CancellationTokenSource.CreateLinkedTokenSource(end);
            var forwarding = forwarder.RunAsync(hub, turn.Token);
            for (var changed = hubs.Changed; hub.IsOurs && !forwarding.IsCompleted; changed = hubs.Changed)
            {
                await Task.WhenAny(forwarding, changed);
            }

            var isOver = !forwarding.IsCompleted;
            await turn.CancelAsync();
            try
            {
                await forwarding;
            }
            catch (OperationCanceledException) when (isOver)
            {
                // The next try looks for another connection.
            }
        }
    }
}
