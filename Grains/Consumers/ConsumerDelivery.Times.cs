using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Times in the log: the ends of delays and backoffs, and the last activity. They travel with the reports that are made anyway. Replicas always keep them for
/// the next leader, but save them only from <see cref="FormatLevels.ConsumerTimes"/> on, since an older server would save other bytes. The first logged
/// wait raises that level. A wait also tells whether a message was sent since its last failure, on which a limit of deliveries depends.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    private Task _savingWaits = Task.CompletedTask;
    private bool _hasUnsavedWaits;
    private long _raisesLevelAt;

    /// <summary>Whether <see cref="FormatLevels.ConsumerTimes"/> is in force.</summary>
    public Func<bool> SavesTimes { get; init; } = static () => false;

    /// <summary>Tries to put that level into force.</summary>
    public Func<Task> RaiseLevel { get; init; } = static () => Task.CompletedTask;

    private long SavesWaitsAt => _hasUnsavedWaits && _savingWaits.IsCompleted ? _raisesLevelAt : Never;

    private bool AreWaitsUnsaved => _hasUnsavedWaits || !_savingWaits.IsCompleted;

    private long UnixMilliseconds => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How often to try again while a server is away, or too old for the level.</summary>
    private long LevelPause => CallTimes.Of(Time).JobPause.Ticks * 10;

    /// <summary>The longest time for which the answer to a delayed nak waits for the level.</summary>
    private TimeSpan LevelPatience => CallTimes.Of(Time).StepTimeout;

    private void ResumeTimes(SubscriptionSnapshot state)
    {
        (_lastDeliveryTime, _lastAckTime) = (state.Activity?.LastDelivery ?? 0, state.Activity?.LastAck ?? 0);
        _hasUnsavedWaits = state.Waits.Values.Any(static wait => !wait.IsSaved);
    }

    private void AddTimes(Progress report)
    {
        var isSaved = SavesTimes();
        report.Activity = new ConsumerActivity
        {
            LastDelivery = _lastDeliveryTime,
            LastAck = _lastAckTime,
            FloorDeliveries = _plan.AckFloor.Deliveries,
            IsSaved = isSaved,
        };
        for (var i = 0; i < report.Failed.Count; i++)
        {
            if (_plan.FindLoggedWait(report.Failed[i].Sequence) is var (dueAt, isSent))
            {
                // Rounded up, so that a message never comes early.
                var left = ((dueAt - Now) / TimeSpan.TicksPerMillisecond) + 2;
                report.Failed[i].Wait = new RedeliveryWait { DueAt = UnixMilliseconds + left, Length = left, IsSent = isSent, IsSaved = isSaved };
                if (!isSaved && !_hasUnsavedWaits)
                {
                    _hasUnsavedWaits = true;
                    Wake();
                }
            }
        }
    }

    private void SaveWaitsIfDue(long now)
    {
        if (SavesWaitsAt <= now)
        {
            _savingWaits = SaveWaitsAsync();
        }
    }

    /// <summary>A delay whose nak was confirmed is to outlast a restart, also if it is the first one in the cluster.</summary>
    private Task AwaitSavedDelaysAsync(IReadOnlyList<ConsumerAck> acks) =>
        AreWaitsUnsaved && acks.Any(static ack => ack.Delay > TimeSpan.Zero) ? AwaitSavedWaitsAsync() : Task.CompletedTask;

    private async Task AwaitSavedWaitsAsync()
    {
        if (AreWaitsUnsaved)
        {
            SaveWaitsIfDue(Now);
            await _savingWaits.EndsWithinAsync(LevelPatience, Time);
        }
    }

    /// <summary>Raises the level, and reports all waits again so that they are saved.</summary>
    private async Task SaveWaitsAsync()
    {
        try
        {
            await RaiseLevel();
        }
        catch (Exception exception) when (!ChannelReplica.IsFault(exception))
        {
            // The metadata have no leader for now. The next try is scheduled below.
        }
        catch (Exception exception)
        {
            OnFailed(exception);
        }

        if (IsStopped)
        {
            return;
        }

        if (SavesTimes())
        {
            _hasUnsavedWaits = false;
            _plan.RenewLoggedWaits();
            await Progress!.ReportAsync();
        }
        else
        {
            (_hasUnsavedWaits, _raisesLevelAt) = (_plan.HasLoggedWaits, Now + LevelPause);
        }

        Wake();
    }
}
