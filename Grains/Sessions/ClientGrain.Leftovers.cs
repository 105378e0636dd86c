using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace Bayou.Grains.Sessions;

/// <summary>
/// The subscriptions of sessions that have ended. A channel may be without a majority for hours, and must not keep a client from its other channels. So the
/// channels of an ended session are stored as leftovers, and swept until each has heard of the end.
/// </summary>
public sealed partial class ClientGrain
{
    /// <summary>The leftovers whose channels have heard of the end. Kept apart, since the state must not change while it is written.</summary>
    private readonly HashSet<(string Channel, ulong Epoch)> _swept = [];

    private IGrainTimer? _sweeps;

    /// <summary>How long a close waits for its channels. Stock clients wait two seconds for the answer.</summary>
    private TimeSpan ClosePatience => CallTimes.Of(time).StepTimeout * 0.75;

    /// <summary>The same for a connect, which has waited for the old client and the gateways already.</summary>
    private TimeSpan TakeoverPatience => CallTimes.Of(time).StepTimeout * 0.25;

    private bool AllSilosSweep => host.Services.Level.KnownByAll(host.Services.Peers.Current.Silos.Keys) >= FormatLevels.Leftovers;

    /// <summary>Replaces the open session by its leftovers. If that fails, the session is as it was.</summary>
    private async Task StoreEndAsync(List<string> subscribed)
    {
        var open = State;
        var leftovers = ListUnswept();
        subscribed.ForEach(channel => leftovers[channel] = open.Epoch);
        try
        {
            if (leftovers.Count > 0)
            {
                session.State = new SessionState { Epoch = open.Epoch, Leftovers = leftovers };
            }

            await (leftovers.Count > 0 ? session.WriteStateAsync() : session.ClearStateAsync());
            _isUnsaved = false;
        }
        catch (Exception exception) when (!_deactivated.IsCancellationRequested)
        {
            session.State = open;
            if (exception is InconsistentStateException)
            {
                Reactivate();
            }

            throw;
        }
    }

    private async Task TellEndAsync(List<string> subscribed, ulong epoch, TimeSpan patience)
    {
        var telling = Task.WhenAll(subscribed.Select(channel => TryTellAsync(channel, LeaderCalls.RetryAsync(time, () => TellEndAsync(channel, epoch)))));
        await telling.WaitAsync(TimerRange.Fit(patience), time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private async Task TellEndAsync(string channel, ulong epoch)
    {
        if (!_swept.Contains((channel, epoch)))
        {
            await grains.GetChannel(channel).EndSessionAsync(Id, new SessionEpoch(epoch));
            _swept.Add((channel, epoch));
        }
    }

    /// <summary>Precedes a new subscription, which must not meet a member of an earlier session in its queue group.</summary>
    private Task TellEarlierEndAsync(string channel) =>
        State.Leftovers.TryGetValue(channel, out var earlier) ? LeaderCalls.RetryAsync(time, () => TellEndAsync(channel, earlier)) : Task.CompletedTask;

    private async Task TryTellAsync(string channel, Task telling)
    {
        try
        {
            await telling;
        }
        catch (Exception exception)
        {
            // Whatever has failed, the next sweep tries again.
            LogNotSwept(exception.IsFailedCall() ? LogLevel.Debug : LogLevel.Warning, exception, Id, channel);
        }
    }

    private Dictionary<string, ulong> ListUnswept() =>
        State.Leftovers.Where(leftover => !_swept.Contains((leftover.Key, leftover.Value))).ToDictionary(StringComparer.Ordinal);

    private void StartSweeps()
    {
        if (State.Leftovers.Count > 0 && _sweeps is null)
        {
            DelayDeactivation(Timeout.InfiniteTimeSpan);
            var pause = TimerRange.Fit(CallTimes.Of(time).JobPause);
            _sweeps = this.RegisterGrainTimer(SweepAsync, new GrainTimerCreationOptions(TimeSpan.Zero, pause) { Interleave = true, KeepAlive = true });
        }
    }

    /// <summary>Tells the channels that have not heard yet, and drops the leftovers of those that have.</summary>
    private async Task SweepAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(ListUnswept().Select(leftover => TryTellAsync(leftover.Key, TellEndAsync(leftover.Key, leftover.Value))));
        await _changing.WaitAsync(cancellationToken);
        try
        {
            var leftovers = ListUnswept();
            _isUnsaved |= leftovers.Count < State.Leftovers.Count;
            State.Leftovers = leftovers;
            _swept.Clear();
            if (State.IsOpen || leftovers.Count > 0)
            {
                await SaveAsync();
            }
            else if (session.RecordExists)
            {
                await session.ClearStateAsync(CancellationToken.None);
            }

            if (leftovers.Count == 0)
            {
                _isUnsaved = false;
                _sweeps?.Dispose();
                _sweeps = null;
                Rest();
            }
        }
        catch (InconsistentStateException)
        {
            Reactivate();
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>The store has a state that this activation does not know, as after a write that seemed to fail. No client would wake the next one.</summary>
    private void Reactivate()
    {
        DeactivateOnIdle();
        grains.GetGrain<IClientGrain>(Id.Value).FindAsync().Ignore();
    }

    [LoggerMessage(EventId = 2108, Message = "[Client:{Client}] Channel {Channel} has not heard of the end of a session, retrying")]
    private partial void LogNotSwept(LogLevel level, Exception exception, ClientId client, string channel);
}
