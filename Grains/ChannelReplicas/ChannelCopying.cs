using System.Runtime.InteropServices;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Fills a channel with the batches of another one, which keep their original sequences and timestamps, and ends that when it is promoted.</summary>
internal sealed class ChannelCopying(ChannelReplica channel, IChannelLog log, ReplicaServices services)
{
    private const string HasOwnMessages = "It has messages of its own and is left alone.";

    /// <summary>Whether the stream has been promoted, and its log does not say so yet. Any thread.</summary>
    public bool IsStillMirror => channel.Stream is { IsPromoted: true } && channel.Mirror == MirrorStage.Copying;

    private static ChannelCommand EndOfMirror => new() { EndMirror = new EndMirror() };

    /// <summary>Completes when a stream that has been promoted takes publishes. Any thread.</summary>
    public async Task FinishPromotionAsync()
    {
        if (await channel.Replica.QueryAsync(() => IsStillMirror))
        {
            await channel.ProposeAsync(EndOfMirror);
        }
    }

    /// <summary>
    /// Makes the channel a mirror that continues at <paramref name="firstSequence"/>. If that skips sequences, the stored messages are dropped. Any thread.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has messages that clients published here.</exception>
    public Task BeginAsync(ulong firstSequence)
    {
        if (channel.Mirror == MirrorStage.None && channel.LastSequence > 0)
        {
            // Refuse without a proposal: the mirror keeps asking, and that must not keep the leader awake.
            return Task.FromException(OutOfOrder(HasOwnMessages));
        }

        var proposal = new CopyProposal(channel.Replica, channel, firstSequence, batch: null);
        channel.Replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Appends batches as they are on the other server; completed when the last one is durable on a quorum and applied. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">Some batches may not have been appended.</exception>
    public Task CopyAsync(IEnumerable<RecordBatch> batches)
    {
        List<CopyProposal> proposals = [.. batches.Select(batch => new CopyProposal(channel.Replica, channel, batch.BaseSequence, batch))];
        proposals.ForEach(channel.Replica.Enqueue);
        channel.Replica.Run();
        return Task.WhenAll(proposals.Select(static proposal => proposal.Applied));
    }

    /// <summary>As the leader: why the channel cannot become a mirror, or cannot append this batch; null if it can.</summary>
    public ReplicaUnavailableException? Refuse(ulong firstSequence, bool isBatch)
    {
        if (channel.Machine.IsEnded)
        {
            return ReplicaUnavailableException.Ended(channel.Name.Described);
        }

        if (isBatch && services.Store.IsNearlyFull)
        {
            return new ReplicaUnavailableException("The disk is nearly full.") { Reason = ReplicaUnavailability.DiskNearlyFull };
        }

        if (isBatch && !channel.Room.Fits(0))
        {
            return new ReplicaUnavailableException("The server has stored as much as it may.") { Reason = ReplicaUnavailability.ServerFull };
        }

        if (isBatch && channel.Quota?.TryTake(1) == false)
        {
            return new ReplicaUnavailableException("The account has stored as much as it may.") { Reason = ReplicaUnavailability.AccountFull };
        }

        var (isMirror, next) = (channel.Tail!.IsMirror, channel.Tail.NextSequence);
        var problem = isBatch
            ? isMirror && next == firstSequence ? null : $"Message {firstSequence} does not come next in {channel.Name.Described}, which is at {next}."
            : isMirror || (next == 1 && channel.Machine.Mirror == MirrorStage.None) ? null : HasOwnMessages;
        return problem is null ? null : OutOfOrder(problem);
    }

    /// <summary>As the leader: adds the entries for an accepted batch or, without a batch, for the start of the mirror.</summary>
    public void Prepare(ulong firstSequence, RecordBatch? batch, ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (batch is { } copied)
        {
            channel.Prepare(MemoryMarshal.AsMemory(copied.Bytes), term, copied.Timestamp, commands);
            return;
        }

        channel.Tail!.BeginMirror(firstSequence);
        commands.Add(new ChannelCommand { BeginMirror = new BeginMirror { FirstSequence = firstSequence } }.ToByteArray());
    }

    public void EndIfPromoted()
    {
        if (IsStillMirror)
        {
            channel.Replica.ProposeUnlessAway(EndOfMirror.ToByteArray());
        }
    }

    public void OnStageChanged()
    {
        // After a restart the segments may already be past this sequence.
        log.SkipTo(channel.Machine.FirstSequence);
        if (channel.Machine.Mirror == MirrorStage.Finished)
        {
            channel.Tail?.EndMirror();
        }
    }

    private static ReplicaUnavailableException OutOfOrder(string problem) => new(problem) { Reason = ReplicaUnavailability.OutOfOrder };
}
