using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Keeps an outbox for each remote that has <c>forward</c>, and forwards it while this server has the connection and the turn.</summary>
/// <param name="streamsKnown">Completes when streams can be made.</param>
/// <param name="find">Finds the JetStream of an account.</param>
/// <param name="hubs">The connections.</param>
/// <param name="settings">The remotes.</param>
/// <param name="services">The services of the outboxes.</param>
/// <param name="application">Tells of a stop before the silo stops, which waits for calls that are under way.</param>
/// <param name="logger">The log.</param>
internal sealed partial class Outboxes(
    Task streamsKnown, Func<string, JetStreamApi> find, HubLines hubs, CurrentSettings settings, OutboxServices services, IHostApplicationLifetime application,
    ILogger<Outboxes> logger) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<LeafRemote, Running> _running = new(ReferenceEqualityComparer.Instance);
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the outboxes of the start exist, or have been refused. Messages that are published earlier may be lost.</summary>
    public Task Opened => _opened.Task;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        await streamsKnown.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!end.IsCancellationRequested)
        {
            var changed = hubs.Changed;
            await FollowAsync([.. settings.Options.Leaves.Remotes.Where(static remote => remote.Forward is not null)], end.Token);
            await Task.WhenAll(_running.Values.Select(static running => running.Tried.Task));
            _opened.TrySetResult();
            await changed.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await FollowAsync([], end.Token);
    }

    private async Task FollowAsync(LeafRemote[] remotes, CancellationToken end)
    {
        foreach (var (remote, running) in _running.Where(pair => !remotes.Contains(pair.Key, ReferenceEqualityComparer.Instance)).ToList())
        {
            _running.Remove(remote);
            await running.End.CancelAsync();
            await running.Work;
            running.End.Dispose();
            if (!end.IsCancellationRequested && !Array.Exists(remotes, now => (now.Account, now.Forward!.Stream) == (remote.Account, remote.Forward!.Stream)))
            {
                LogLeft(logger, remote.Forward!.Stream, remote.Account);
            }
        }

        foreach (var remote in remotes.Where(remote => !_running.ContainsKey(remote)))
        {
            var running = _running[remote] = new Running(remote, CancellationTokenSource.CreateLinkedTokenSource(end));
            running.Work = KeepAsync(running, running.End.Token);
        }
    }

    /// <summary>Opens the outbox, also after it was deleted, and forwards over one connection after the other.</summary>
    private async Task KeepAsync(Running running, CancellationToken end)
    {
        var (remote, options) = (running.Remote, running.Remote.Forward!);
        (Outbox Outbox, Forwarder Forwarder)? open = null;
        while (!end.IsCancellationRequested)
        {
            var changed = hubs.Changed;
            var hub = hubs.Find(remote);
            try
            {
                if (open?.Outbox is not { Exists: true } known || known.Api != find(remote.Account))
                {
                    var outbox = await Outbox.OpenAsync(find(remote.Account), options, settings.Options.MaxPayloadBytes, services).WaitAsync(end);
                    open = (outbox, new Forwarder(outbox, options.MaxInFlight, services.Time, (line, problem) => Show(running, line, problem)));
                    LogOpened(logger, options.Subjects, remote.Account, options.Stream, remote);
                    Show(running, hub, problem: null);
                }

                running.Tried.TrySetResult();
                if (hub is not null)
                {
                    await ForwardAsync(open.Value.Forwarder, hub, end);
                    continue;
                }
            }
            catch (Exception exception)
            {
                // Whatever has failed, messages would wait for ever without another try.
                Show(running, hub, end.IsCancellationRequested ? null : $"the stream {options.Stream} cannot be used: {exception.Message}");
                running.Tried.TrySetResult();
            }

            await changed.WaitAsync(Pause, services.Time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        running.Tried.TrySetResult();
    }

    /// <summary>Forwards until the connection has ended, or the turn has gone to another server.</summary>
    private async Task ForwardAsync(Forwarder forwarder, HubLine hub, CancellationToken end)
    {
        using var turn = CancellationTokenSource.CreateLinkedTokenSource(end);
        var forwarding = forwarder.RunAsync(hub, turn.Token);
        for (var changed = hubs.Changed; hub.IsOurs && !forwarding.IsCompleted; changed = hubs.Changed)
        {
            await Task.WhenAny(forwarding, changed);
        }

        var isOver = !forwarding.IsCompleted || end.IsCancellationRequested;
        await turn.CancelAsync();
        try
        {
            await forwarding;
        }
        catch (OperationCanceledException) when (isOver)
        {
            hub.Problem = null;
        }
    }

    /// <summary>Shows a problem on the monitoring pages, and logs it once.</summary>
    private void Show(Running running, HubLine? hub, string? problem)
    {
        hub?.Problem = problem;
        if (problem is not null && problem != running.Logged)
        {
            LogProblem(logger, running.Remote, problem);
        }

        running.Logged = problem;
    }

    [LoggerMessage(3260, LogLevel.Information, "Messages on {Subjects} in account {Account} are stored in {Stream} and forwarded to {Remote}")]
    private static partial void LogOpened(ILogger logger, IReadOnlyList<string> subjects, string account, string stream, LeafRemote remote);

    [LoggerMessage(3261, LogLevel.Warning, "Forwarding to {Remote} stands, retrying: {Problem}")]
    private static partial void LogProblem(ILogger logger, LeafRemote remote, string problem);

    [LoggerMessage(3262, LogLevel.Warning, "Stream {Stream} in account {Account} is no longer forwarded, but stores its subjects until it is deleted")]
    private static partial void LogLeft(ILogger logger, string stream, string account);

    private sealed record Running(LeafRemote Remote, CancellationTokenSource End)
    {
        /// <summary>Completes with the first attempt to open the outbox.</summary>
        public TaskCompletionSource Tried { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Work { get; set; } = Task.CompletedTask;

        public string? Logged { get; set; }
    }
}
