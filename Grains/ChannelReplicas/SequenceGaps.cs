using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Leaves out the sequences of messages that a start may have lost, since clients, mirrors and ordered consumers may know them and would pass over new messages
/// under the same ones. That is needed when a database went back to an earlier state, and after a power cut for a stream that is acknowledged before it is
/// synced. A stream gets a gap, and a channel gets empty placeholders.
/// </summary>
internal sealed class SequenceGaps(ChannelReplica channel, ReplicaServices services, RecoveredGroup? recovered)
{
    /// <summary>Most placeholders in one batch.</summary>
    private const ulong MaxPlaces = 10_000;

    /// <summary>Whether the store may have lost unsynced messages, and the stream has not left their sequences out yet.</summary>
    private bool _mayLackUnsynced = recovered is not null && services.Store.Files is { MayLackUnsynced: true };

    private Task _leavingOut = Task.CompletedTask;

    /// <summary>Upper bound for the number of messages lost after the last stored one.</summary>
    public ulong LostCount { get; } = recovered?.LostCount ?? 0;

    /// <summary>Whether a power cut may have taken the newest messages. Any thread.</summary>
    public bool MayLackUnsynced => channel.AsksForSpeed && channel.Replica.IsAloneHere && channel.Stream is { Mirror: null, IsSealed: false };

    /// <summary>Whether publishes have to wait until the gap is proposed, also those that were queued before it.</summary>
    public bool AwaitsGap => _mayLackUnsynced && MayLackUnsynced;

    /// <summary>Whether a batch has only placeholders. They add no message, and the start waits for them, so no hold or quota may refuse them.</summary>
    public static bool ArePlaceholders(in RecordBatch batch) => batch is { ProducerId: 0, IsSkipped: true };

    /// <summary>Leaves out the sequences of lost messages, before any client publishes. Returns the range; null if nothing was left out.</summary>
    public async Task<SequenceRange?> LeaveOutLostAsync(CancellationToken cancellation)
    {
        // A mirror copies the lost messages from the other server again. A stream that is being filled gets its sequences from elsewhere too, and a sealed one
        // gives out no more.
        var stream = channel.Stream;
        if (LostCount == 0 || channel.Mirror == MirrorStage.Copying || stream is { IsSealed: true } || stream?.Allows(StreamUse.Load) == true)
        {
            return null;
        }

        var first = 0UL;
        for (var rest = LostCount; rest > 0 && !channel.IsEnded && !channel.IsStopped;)
        {
            // A stream would take placeholders for messages: it would refuse them at a limit, or remove real messages to make room.
            var count = Math.Min(rest, MaxPlaces);
            var batch = stream is null ? BuildPlaceholders(count) : RecordBatchBuilder.BuildGap((int)count);
            if (await channel.AppendAsync(new BatchBytes(batch)) is { Error: null } given)
            {
                first = first == 0 ? given.FirstSequence : first;
                rest -= count;
            }
            else
            {
                await Task.Delay(services.Options.Tick, services.Time, cancellation);
            }
        }

        return first == 0 ? null : new SequenceRange(first, first + LostCount - 1);
    }

    /// <summary>Completes when the sequences of the messages that may be lost are left out for good.</summary>
    /// <exception cref="ReplicaUnavailableException">The stream has ended or stopped.</exception>
    public async Task LeaveOutUnsyncedAsync()
    {
        // Any query makes the replica lead and read its stream, and the gap is the first thing that it proposes then.
        await channel.QueryStreamAsync(static _ => true);
        await await channel.Replica.QueryAsync(() => _leavingOut);
    }

    /// <summary>As the leader of a stream that has just been read, before anything else is proposed.</summary>
    public void LeaveOutUnsynced(LeaderTail tail)
    {
        if (!AwaitsGap)
        {
            _mayLackUnsynced = false;
            return;
        }

        var gap = new RemovalProposal(channel.Replica, channel, _ => EndWait(), tail.NextSequence + SiloStore.MaxUnsyncedMessages);
        channel.Replica.Admit(gap);
        _leavingOut = gap.Applied;

        ulong EndWait()
        {
            _mayLackUnsynced = false;
            channel.Replica.Post(new WorkerAction(channel.Waiting.AdmitAll));
            return 0;
        }
    }

    private Memory<byte> BuildPlaceholders(ulong count)
    {
        var builder = new RecordBatchBuilder(channel.Encryption);
        for (var i = 0UL; i < count; i++)
        {
            builder.AddSkipped();
        }

        return builder.Build(producerId: 0, batchNumber: 0);
    }
}
