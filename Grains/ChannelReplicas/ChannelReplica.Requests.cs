using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The requests that grains, deliveries and gateways make of a channel from their own threads.</summary>
public sealed partial class ChannelReplica : IChannelPort, IChannelView
{
    /// <summary>Volatile consumers whose notes may yet be applied. Each takes the next number then.</summary>
    private int _comingNotes;

    /// <summary>Sequence of the oldest message; one more than <see cref="LastSequence"/> when there is none. Any thread.</summary>
    public ulong FirstSequence => Committed.FirstSequence;

    /// <summary>Sequence of the newest committed message. Any thread.</summary>
    public ulong LastSequence => Committed.LastSequence;

    /// <summary>Whether the channel has ended. A later channel of the same name is a different channel, with its own group. Any thread.</summary>
    public bool IsEnded => Committed.IsEnded;

    /// <summary>The channel's stage as a mirror. Any thread.</summary>
    public MirrorStage Mirror => Committed.Mirror;

    /// <summary>This silo leads the channel, as far as it knows. Any thread.</summary>
    public bool IsLeading => _replica.IsLeading;

    /// <inheritdoc cref="Replica.HoldsLease"/>
    public bool HoldsLease => _replica.HoldsLease;

    /// <summary>The name of the silo that leads, as far as it is known here. Any thread.</summary>
    public string? LeaderName => _replica.KnownLeader;

    /// <summary>How many committed messages there are, as of a moment ago. Any thread.</summary>
    internal long MessageCount => Committed.Count;

    /// <summary>The same without those that an operator has deleted.</summary>
    internal long ReadableCount => Committed.ReadableCount;

    /// <summary>Bytes of the committed messages, as of a moment ago. Any thread.</summary>
    internal long StoredBytes => Committed.Bytes;

    /// <summary>The silo that leads, if it is another one and alive. Any thread.</summary>
    internal SiloNumber RemoteLeader =>
        !IsLeading && (!_replica.IsRetired || IsStopped) && !_replica.IsGroupStopped && LeaderName is { } name
            && _services.Peers.Current.NumberOf(name) is var silo && _services.Liveness.IsAlive(silo)
            ? silo
            : SiloNumber.None;

    /// <inheritdoc cref="Replica.IsStopped"/>
    internal bool IsStopped => _replica.IsStopped;

    /// <summary>Whether the log holds the stream still. Any thread.</summary>
    internal bool IsHeld => _machine.Hold != 0;

    /// <summary>Whether the stream serves no client, because it is held or has yet to arrive. Any thread.</summary>
    internal bool IsStill => IsHeld || _stream is { Phase: StreamPhase.Arriving };

    /// <summary>As the leader of a stream that moves away: the last report of the new home. Any thread.</summary>
    internal MoveProgress? MoveProgress { get; set; }

    /// <summary>As the leader of a stream with a mirror or sources: the progress with each origin. Any thread.</summary>
    internal SourceStats[] Feeds { get; set; } = [];

    StreamSettings? IChannelView.Stream => Stream;

    MessageSubjects IChannelView.Subjects => Subjects;

    RecordEncryption IChannelView.Encryption => Encryption;

    bool IChannelView.RemovesAcknowledged => RemovesAcknowledged;

    /// <summary>
    /// Queues a batch after checking it, for <see cref="Run"/> to propose; completed when it is durable on a quorum and applied. The caller continues on the
    /// worker, which may be on the journal's thread, so it must only pass the answer on.
    /// </summary>
    public Task<PublishResult> Enqueue(BatchBytes batch) => Enqueue(batch, isFromHere: false);

    /// <summary>Appends a batch for a caller that has more to do afterwards, and so must not continue on the worker.</summary>
    public async Task<PublishResult> AppendAsync(BatchBytes batch)
    {
        var applied = Enqueue(batch);
        Run();
        var result = await applied;
        await Task.Yield();
        return result;
    }

    /// <summary>Queues a batch. The checksums of a batch that this process has just built are not verified again.</summary>
    private Task<PublishResult> Enqueue(BatchBytes batch, bool isFromHere)
    {
        var error = RecordBatch.TryRead(batch.Bytes, out var header);
        if (error == RecordBatchError.None && !isFromHere)
        {
            error = header.Verify();
        }

        if (error != RecordBatchError.None)
        {
            throw new InvalidDataException($"A gateway sent what is no record batch: {error}.");
        }

        var proposal = new PublishProposal(_replica, this, header, batch.Bytes[..header.Bytes.Length]);
        _replica.Enqueue(proposal);
        return proposal.Applied;
    }

    public void Run() => _replica.Run();

    bool IChannelPort.IsOnlyReplica => _replica.IsAloneHere;

    /// <summary>Queues a batch, or forwards it if another silo leads the channel. If no leader is known, this replica gets one elected.</summary>
    Task<PublishResult> IChannelPort.Enqueue(BatchBytes batch) =>
        Forwarder is { } forwarder && forwarder.TryForward(this, batch, out var answer) ? answer : Enqueue(batch, isFromHere: true);

    /// <inheritdoc/>
    async ValueTask<StoredMessage?> IChannelPort.TryReadAsync(MessageQuery query)
    {
        if (_services.Store.IsRemote)
        {
            // The caller may be the thread that serves the sockets, the database's too: a read on it would wait for itself.
            await Task.Yield();
        }

        try
        {
            if (IsLeading && !HoldsLease)
            {
                await ConfirmLeadingAsync();
            }

            // Another silo that led meanwhile could have a newer message than what is found here.
            if (HoldsLease && !IsEnded && !IsStill && await MessageLookup.FindAsync(this, query) is var found && HoldsLease)
            {
                return query.Shorten(found);
            }
        }
        catch (ReplicaUnavailableException)
        {
            // The caller falls back on the channel's grain, which finds the current leader.
        }

        return null;
    }

    /// <inheritdoc cref="Replica.ConfirmLeadingAsync"/>
    public Task ConfirmLeadingAsync() => _replica.ConfirmLeadingAsync();

    /// <summary>
    /// Confirms that this silo still leads the channel, since only the leader's state may decide anything. Asks the other replicas, unless the request may run
    /// <paramref name="underLease"/> and this silo holds the lease.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or no leader is known, or the channel has ended.</exception>
    internal async Task RequireLeadingAsync(bool underLease = false)
    {
        if (!underLease || !HoldsLease)
        {
            // The other replicas' answers may also renew the lease.
            await _replica.ConfirmLeadingAsync(keepsLease: underLease);
        }

        if (IsEnded)
        {
            throw ReplicaUnavailableException.Ended(Name.Described);
        }

        if (!IsLeading)
        {
            throw new ReplicaUnavailableException("Another server is the leader.")
            {
                Reason = ReplicaUnavailability.NotLeader,
                Leader = LeaderName,
            };
        }
    }

    /// <summary>
    /// Confirms that this replica has all that the channel has acknowledged, as a backup needs it. That is its leader or, in a channel that has stopped, the
    /// replica that got furthest. Returns whether it has stopped.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">Another silo has to answer, or none can.</exception>
    internal async Task<bool> RequireNewestAsync()
    {
        try
        {
            await RequireLeadingAsync();
            return false;
        }
        catch (ReplicaUnavailableException exception) when (exception.Reason == ReplicaUnavailability.Stopped)
        {
            var (newest, peers) = (_services.Stopped.FindNewest(Group), _services.Peers.Current);
            return newest == peers.Own ? true : throw ProposalQueue.NotLeader(newest == SiloNumber.None ? null : peers.NameOf(newest));
        }
    }

    /// <summary>Completed when everything that was committed anywhere before this call is applied here.</summary>
    public Task PassBarrierAsync() => _replica.PassBarrierAsync();

    /// <summary>Reads the channel's state as of everything applied so far.</summary>
    public Task<T> QueryAsync<T>(Func<ChannelStateMachine, T> read) => _replica.QueryAsync(() => read(_machine));

    /// <summary>
    /// Reads the state for monitoring figures. After a start, an idle channel applies its newest entries only when used; this query includes them already.
    /// </summary>
    public Task<T> QueryStatsAsync<T>(Func<ChannelStateMachine, T> read) => _replica.QueryAsync(() => read(Foresee()));

    /// <summary>Queries the state of a stream that this silo leads, once the stream has been read. Call without holding a lock.</summary>
    /// <exception cref="ReplicaUnavailableException">Another silo leads the channel, or no leader is known.</exception>
    internal Task<T> QueryStreamAsync<T>(Func<StreamTail, T> read)
    {
        var query = new StreamQuery<T>(_replica, this, read);
        _replica.Enqueue(query);
        _replica.Run();
        return query.Answer;
    }

    public IBatchReader OpenReader() => _log.OpenReader();

    /// <inheritdoc cref="IChannelLog.OpenScan"/>
    public IBatchReader OpenScan() => _log.OpenScan();

    /// <summary>The first message with this timestamp, in Unix nanoseconds, or a later one.</summary>
    public bool TryFindByTime(long timestamp, out ulong sequence) => _log.TryFindByTime(timestamp, out sequence);

    /// <inheritdoc cref="CommittedMessages.Listen"/>
    public IDisposable Listen(Action onNews) => Committed.Listen(onNews);

    /// <summary>
    /// Calls <paramref name="onDeposed"/>, which must not block, when this silo ceases to lead the channel or holds it, until the result is disposed.
    /// </summary>
    public IDisposable ListenForEnd(Action onDeposed) => _ends.Add(onDeposed);

    /// <inheritdoc cref="CommittedMessages.ReachesAsync"/>
    internal Task<bool> ReachesAsync(ulong last, TimeSpan limit) => Committed.ReachesAsync(last, limit);

    /// <inheritdoc cref="CommittedMessages.IsDeleted"/>
    internal bool IsDeleted(ulong sequence) => Committed.IsDeleted(sequence);

    /// <inheritdoc cref="CommittedMessages.NextHeld"/>
    internal ulong NextHeld(ulong sequence) => Committed.NextHeld(sequence);

    /// <inheritdoc cref="CommittedMessages.CountBetween"/>
    internal ulong CountBetween(ulong after, ulong until) => Committed.CountBetween(after, until);

    /// <summary>Counts the messages after a sequence, including those that an operator deleted. Any thread.</summary>
    internal ulong CountAfter(ulong sequence) => CountBetween(sequence, LastSequence);

    /// <summary>Tracks the messages that match a filter, until the result is released.</summary>
    internal Task<MatchCount> CountMatchesAsync(SubjectFilter filter) => QueryStreamAsync(stream =>
    {
        var count = new MatchCount(filter, released => _replica.Post(new WorkerAction(_ => _matches?.Remove(released))));
        foreach (var (sequence, _) in stream.Subjects.MatchingMessages(filter, ulong.MaxValue))
        {
            count.Add(sequence);
        }

        stream.Matches = _matches ??= new MatchCounts(Subjects);
        _matches.Add(count);
        return count;
    });

    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal async Task ProposeAsync(ChannelCommand command)
    {
        // A report of progress that fails is part of the next one.
        var isReport = command.Progress is not null;
        if (await _replica.ProposeAsync(command.ToByteArray(), maySkipSync: isReport && MaySkipSync, mayStayInDoubt: isReport) == Refused)
        {
            throw ReplicaUnavailableException.Ended(Name.Described);
        }
    }

    /// <summary>Deletes one message, in the way of a channel or in that of a stream.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal async Task DeleteMessageAsync(ulong sequence)
    {
        var proposal = new DeletionProposal(_replica, this, sequence);
        _replica.Post(proposal);
        if (!await proposal.Applied)
        {
            await MessageRemoval.RemoveAsync(this, [sequence], isErasure: false);
        }
    }

    /// <summary>Removes messages from the stream by calling <paramref name="remove"/>, and returns the count that it reports.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task<ulong> RemoveAsync(Func<StreamTail, ulong> remove, ulong next = 0, bool isRoutine = false)
    {
        var proposal = new RemovalProposal(_replica, this, remove, next) { IsRoutine = isRoutine };
        _replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Changes the stream's <see cref="SourcePositions"/>; completes when the log has the change. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task LogSourcesAsync(Action<StreamTail> change)
    {
        // Positions have no entry of their own: they travel with the removals, which every released version keeps them for.
        var proposal = new RemovalProposal(_replica, this, Change, next: 0);
        _replica.Post(proposal);
        return proposal.Applied;

        ulong Change(StreamTail stream)
        {
            change(stream);
            return 0;
        }
    }

    /// <inheritdoc cref="ChannelEnding.NoteUse"/>
    internal void NoteUse() => Ending.NoteUse();

    /// <summary>Starts the deliveries again, unless the stream is still. Any thread.</summary>
    internal void Resume() => _replica.Post(new WorkerAction(_ => _replica.Staying()));

    /// <summary>The failure of a request to a still stream. Callers retry it like one that finds no leader.</summary>
    internal static ReplicaUnavailableException Moving() => new("The stream is moving to another cluster.") { Reason = ReplicaUnavailability.Unknown };

    /// <summary>
    /// Stops the channel on this silo for an exception in work beside its worker, such as a delivery, unless that only tells of something out of reach.
    /// Any thread.
    /// </summary>
    internal void OnFailed(Exception exception)
    {
        if (IsFault(exception))
        {
            _replica.Fail(exception);
        }
    }

    /// <summary>Whether an exception shows a fault of the program. A disk, a database or another server may be back at the next try.</summary>
    internal static bool IsFault(Exception exception) => !exception.IsFailedCall() && exception is not (IOException or OperationCanceledException);

    Task IChannelView.ProposeAsync(ChannelCommand command) => ProposeAsync(command);

    Task IChannelView.SyncAsync() => MaySkipSync ? _replica.ProposeAsync(ReadOnlyMemory<byte>.Empty) : Task.CompletedTask;

    IDisposable IChannelView.ListenForRemovals(Action<SequenceRange> onRemoved) => Committed.ListenForRemovals(onRemoved);

    bool IChannelView.IsDeleted(ulong sequence) => IsDeleted(sequence);

    bool IChannelView.HasExpired(ReadOnlySpan<byte> headers, long timestamp) => Timers.HasExpired(headers, timestamp);

    ulong IChannelView.NextHeld(ulong sequence) => NextHeld(sequence);

    ulong IChannelView.CountBetween(ulong after, ulong until) => CountBetween(after, until);

    void IChannelView.NoteUse() => NoteUse();

    /// <inheritdoc cref="CommittedMessages.WaitForMessageAsync"/>
    internal Task WaitForMessageAsync(ulong after, TimeSpan limit) => Committed.WaitForMessageAsync(after, limit);

    /// <inheritdoc cref="StreamTailReader.ReadSettled"/>
    internal T? ReadSettled<T>(Func<ChannelStateMachine, StreamTail, T> read)
        where T : class => TailReader.ReadSettled(read);

    /// <inheritdoc cref="StreamTailReader.ReadBlank"/>
    internal T? ReadBlank<T>(Func<ChannelStateMachine, T> read)
        where T : class => TailReader.ReadBlank(read);

    /// <inheritdoc cref="ChannelTrims.PurgeAsync"/>
    internal Task<bool> PurgeAsync(ulong before) => Trims.PurgeAsync(before);

    /// <summary>The first number for a new subscription or consumer that no note can take before its proposal is applied. On the channel's worker.</summary>
    internal ulong FindFreeNumber(ChannelStateMachine machine) => machine.NextNumber + (ulong)Volatile.Read(ref _comingNotes);

    /// <summary>Counts the note of a volatile consumer from the request that creates it, beside which no other chooses a number, until it has ended.</summary>
    internal void CountComingNotes(int change) => Interlocked.Add(ref _comingNotes, change);

    /// <inheritdoc cref="ChannelTrims.ProposeSubscriptionAsync"/>
    internal Task ProposeSubscriptionAsync(SubscriptionRecord subscription) => Trims.ProposeSubscriptionAsync(subscription);

    /// <inheritdoc cref="ChannelTrims.EnforceLimitsAsync"/>
    internal Task EnforceLimitsAsync() => Trims.EnforceLimitsAsync();

    /// <inheritdoc cref="StreamRemovals.WhenRemovedAsync"/>
    internal Task WhenRemovedAsync() => Removals.WhenRemovedAsync();

    /// <inheritdoc cref="StreamRemovals.NoteCopiedAsync"/>
    internal Task NoteCopiedAsync(ExcerptRequest request) => Removals.NoteCopiedAsync(request);

    /// <inheritdoc cref="TimerTurns.ExpireAsync"/>
    internal Task ExpireAsync() => Timers.ExpireAsync();

    /// <inheritdoc cref="MoveHold.FindRestAsync"/>
    internal Task<ulong?> FindRestAsync() => Hold.FindRestAsync();

    /// <inheritdoc cref="MoveHold.BeginAsync"/>
    internal Task HoldAsync(ulong hold) => Hold.BeginAsync(hold);

    /// <inheritdoc cref="ChannelCopying.BeginAsync"/>
    internal Task BeginMirrorAsync(ulong firstSequence) => Copying.BeginAsync(firstSequence);

    /// <inheritdoc cref="ChannelCopying.CopyAsync"/>
    internal Task CopyAsync(IEnumerable<RecordBatch> batches) => Copying.CopyAsync(batches);

    /// <inheritdoc cref="ChannelCopying.FinishPromotionAsync"/>
    internal Task FinishPromotionAsync() => Copying.FinishPromotionAsync();
}
