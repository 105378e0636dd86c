using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Where acks remove nothing, a consumer forgets the oldest messages that it has given up, since a client that never acknowledges must not fill the memory.
/// In the log that looks like an ack. So a mark goes there first, up to which the stream keeps the consumer's messages if it gets interest retention later.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>How many given-up messages (the newest) a consumer without dead letters remembers at least.</summary>
    private const int MinRemembered = 1000;

    /// <summary>Each mark is an entry of the log, so messages are forgotten in steps of at least this many.</summary>
    private const int ForgettingStep = 250;

    private ulong _forgottenTo;
    private bool _isForgetting;

    /// <summary>A stream that is being restored gets its retention only when it opens, and a reset is about to move the mark.</summary>
    private bool MayForget => !Channel.RemovesAcknowledged && Channel.Stream?.Phase != StreamPhase.Restoring && !_isHeld && !IsStopped;

    private void ForgetIfDue()
    {
        // Earlier releases forgot all but the newest without a mark. So a consumer that has that many gets one, even if it has nothing to forget now.
        if (_plan.Failed.GivenUp.Count >= MinRemembered + (_forgottenTo == 0 ? 0 : ForgettingStep) && !_isForgetting && !HasDeadLetters && MayForget)
        {
            _ = ForgetOldestAsync();
        }
    }

    private async Task ForgetOldestAsync()
    {
        _isForgetting = true;
        try
        {
            var givenUp = _plan.Failed.GivenUp;
            if (givenUp.Count > MinRemembered ? await TryForgetAsync([.. givenUp.SkipLast(MinRemembered)]) is not [] : await TryMarkAsync(givenUp.First()))
            {
                // More may have been given up meanwhile.
                Wake();
            }
        }
        catch (Exception exception)
        {
            // No caller awaits this task, so its failure is reported here.
            OnFailed(exception);
        }

        _isForgetting = false;
    }

    /// <summary>Forgets given-up messages, in ascending order, once the log has a mark behind them. Returns those that it has forgotten.</summary>
    private async Task<List<ulong>> TryForgetAsync(List<ulong> sequences)
    {
        var plan = _plan;
        if (sequences.Count == 0 || !MayForget || !await TryMarkAsync(sequences[^1]))
        {
            return [];
        }

        var forgotten = MayForget && plan == _plan ? sequences.FindAll(plan.Failed.IsGivenUp) : [];
        forgotten.ForEach(End);
        return forgotten;
    }

    /// <summary>Raises the mark to a sequence. False if the log has not taken it.</summary>
    private async Task<bool> TryMarkAsync(ulong sequence)
    {
        _forgottenTo = Math.Max(_forgottenTo, sequence);
        try
        {
            if (_number is { } number)
            {
                await LogRecordAsync(number);
            }

            return true;
        }
        catch (ReplicaUnavailableException)
        {
            // The messages stay given up, for a later turn or the next leader.
            return false;
        }
    }
}
