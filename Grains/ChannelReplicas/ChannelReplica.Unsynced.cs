using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A stream whose owner has asked for speed is acknowledged before it is synced. After a power cut it leaves out as many sequences as can be lost: mirrors and
/// ordered consumers may have seen them, and would pass over new messages under the same ones.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>Whether the stream's settings ask for speed.</summary>
    private volatile bool _asksForSpeed;

    /// <summary>Whether the store may have lost unsynced messages, and the stream has not left their sequences out yet.</summary>
    private bool _mayLackUnsynced;
    private Task _leavingOut = Task.CompletedTask;

    /// <summary>Whether an entry that nothing outside the stream depends on may be applied before it is synced, if there is no other replica.</summary>
    internal bool MaySkipSync => _asksForSpeed && !_services.Options.SyncsAlways;

    /// <summary>Whether a power cut may have taken the newest messages. Any thread.</summary>
    internal bool MayLackUnsynced => _asksForSpeed && _replica.IsAloneHere && _stream is { Mirror: null, IsSealed: false };

    /// <summary>Whether publishes have to wait until the gap is proposed, also those that were queued before it.</summary>
    private bool AwaitsGap => _mayLackUnsynced && MayLackUnsynced;

    /// <summary>
    /// Only batches with a producer skip the sync. Copies and the dead letters of consumers have none: they are removed elsewhere once they are stored here.
    /// </summary>
    internal int? UnsyncedMessagesOf(in RecordBatch batch) => MaySkipSync && batch.ProducerId != 0 ? batch.Count : null;

    /// <summary>Completes when the sequences of the messages that may be lost are left out for good.</summary>
    /// <exception cref="ReplicaUnavailableException">The stream has ended or stopped.</exception>
    internal async Task LeaveOutUnsyncedAsync()
    {
        // Any query makes the replica lead and read its stream, and the gap is the first thing that it proposes then.
        await QueryStreamAsync(static _ => true);
        await await _replica.QueryAsync(() => _leavingOut);
    }

    /// <summary>As the leader of a stream that has just been read, before anything else is proposed.</summary>
    private void LeaveOutUnsynced(LeaderTail tail)
    {
        if (!AwaitsGap)
        {
            _mayLackUnsynced = false;
            return;
        }

        var gap = new RemovalProposal(_replica, this, _ => EndWait(), tail.NextSequence + SiloStore.MaxUnsyncedMessages);
        _replica.Admit(gap);
        _leavingOut = gap.Applied;

        ulong EndWait()
        {
            _mayLackUnsynced = false;
            _replica.Post(new WorkerAction(AdmitHeld));
            return 0;
        }
    }
}
