using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>A record batch on its way into a channel's log.</summary>
internal sealed class PublishProposal(Replica replica, ChannelReplica channel, RecordBatch header, Memory<byte> batch) : Proposal(replica)
{
    /// <summary>Full batches come from a client that sends without waiting. Its thread goes on reading, while another one stamps and compresses.</summary>
    public const int LargeBatchBytes = 32 << 10;

    // Continuations run inline to save a thread switch: an in-process gateway continues on the worker, a grain on its own scheduler.
    private readonly TaskCompletionSource<PublishResult> _applied = new();
    private PublishProposal? _attached;

    /// <summary>Whether the batch is in the log, or repeats one that is on its way there.</summary>
    private bool _isTaken;

    /// <summary><see cref="PublishResult.NeverFitting"/> for a batch that is refused as a whole.</summary>
    private int[]? _neverFitting;

    public Task<PublishResult> Applied => _applied.Task;

    public override bool MayBlock => batch.Length >= LargeBatchBytes;

    /// <summary>Its sender repeats it under the same number.</summary>
    public override bool MayStayInDoubt => true;

    public override int? UnsyncedMessages => channel.Publishes.UnsyncedMessagesOf(Header);

    /// <summary>The batch's header: gateway, batch number and count of batches ahead. The leader's fields are not stamped yet.</summary>
    public RecordBatch Header { get; } = header;

    /// <summary>Attaches a repetition of this batch, which gets the same result.</summary>
    public void Attach(PublishProposal copy)
    {
        var last = this;
        while (last._attached is { } next)
        {
            last = next;
        }

        last._attached = copy;
        copy._isTaken = true;
    }

    public override void Release(List<Proposal> due) => channel.Publishes.Sequence(this, due);

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (channel.Publishes.Refuse(this) is { } reason)
        {
            _neverFitting = channel.Publishes.FindNeverFitting(Header, reason);
            Fail(new ReplicaUnavailableException($"The {channel.Name.Described} takes no messages of clients: {reason}.") { Reason = reason });
            return false;
        }

        _isTaken = true;
        channel.Prepare(batch, term, commands);
        return true;
    }

    public override void Complete(object? result)
    {
        if (result is not (ulong or StoredBatch))
        {
            Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
            return;
        }

        for (var proposal = this; proposal is not null; proposal = proposal._attached)
        {
            var verdicts = result is StoredBatch judged ? Open(VerdictCodec.Decode(judged.Verdicts.Span)) : null;
            if (verdicts is not null)
            {
                channel.Publishes.OnJudged(verdicts);
            }

            var neverFitting = verdicts is null ? null : channel.Publishes.FindNeverFitting(proposal.Header, verdicts);
            proposal._applied.TrySetResult(result is StoredBatch stored
                ? new PublishResult(stored.FirstSequence, Error: null) { Verdicts = verdicts, NeverFitting = neverFitting }
                : new PublishResult((ulong)result, Error: null));
        }
    }

    /// <summary>Decrypts the totals of a counter.</summary>
    private PublishVerdict[]? Open(PublishVerdict[]? verdicts) => verdicts is null || channel.Encryption.Cipher is null
        ? verdicts
        : Array.ConvertAll(verdicts, verdict => verdict.IsStored ? verdict with { Detail = channel.Encryption.OpenTotal(verdict.Detail) } : verdict);

    private static PublishRetry RetryOf(ReplicaUnavailableException reason) => reason.Reason switch
    {
        ReplicaUnavailability.NoQuorum => PublishRetry.NoQuorum,
        ReplicaUnavailability.DiskNearlyFull or ReplicaUnavailability.AccountFull or ReplicaUnavailability.OutOfOrder or ReplicaUnavailability.Mirror
            or ReplicaUnavailability.NoDelays or ReplicaUnavailability.Stopped or ReplicaUnavailability.ServerFull => PublishRetry.No,
        _ => PublishRetry.Elsewhere,
    };

    public override void Fail(ReplicaUnavailableException reason)
    {
        var error = ErrorOf(reason.Reason);
        for (var proposal = this; proposal is not null; proposal = proposal._attached)
        {
            var isUntaken = !proposal._isTaken && error == Refusals.LeadershipLost;
            proposal._applied.TrySetResult(new PublishResult(0, error, RetryOf(reason)) { IsUntaken = isUntaken, NeverFitting = _neverFitting });
        }
    }

    public string ErrorOf(ReplicaUnavailability reason) => reason switch
    {
        ReplicaUnavailability.DiskNearlyFull => Refusals.DiskNearlyFull,
        ReplicaUnavailability.Ended => Refusals.ChannelEnded,
        ReplicaUnavailability.Mirror => channel.Stream?.Phase == StreamPhase.Restoring ? Refusals.Restoring : Refusals.Mirror,
        ReplicaUnavailability.AccountFull => Refusals.AccountFull,
        ReplicaUnavailability.ServerFull => Refusals.ServerFull,
        ReplicaUnavailability.NoDelays => Refusals.NoDelays,
        ReplicaUnavailability.Stopped => Refusals.Stopped,
        _ => Refusals.LeadershipLost,
    };
}
