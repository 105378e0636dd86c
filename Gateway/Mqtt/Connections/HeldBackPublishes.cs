using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>The connection whose publishes are held back.</summary>
internal interface IHeldPublisher
{
    /// <summary>Whether a refused message is surely not stored, and is to be sent to its stream again.</summary>
    bool HoldsBack(RefusedPublish refused);

    /// <summary>Whether it is the retained copy of a message, and a later one of its topic is retained already. It then counts as stored.</summary>
    bool IsOutdated(RefusedPublish refused);

    /// <summary>The message for the next try; null if it is a retained one whose topic has got a later value meanwhile. It then counts as stored.</summary>
    ValueTask<HeldRecord?> RenewAsync(RefusedPublish refused, HeldSince? since, DateTimeOffset heldAt, RefusalNotes notes);

    /// <inheritdoc cref="ISubjectCapture.Redirect"/>
    RefusedPublish? Redirect(RefusedPublish waiting);

    /// <summary>Called when a message is stored that has waited together with a retained one, or is one itself.</summary>
    void OnStored(RefusedPublish refused, HeldSince since);

    /// <summary>Judges a refusal that no further try will mend, and returns the reason for the message's acknowledgement.</summary>
    /// <exception cref="MqttException">The connection must end.</exception>
    ReasonCode Judge(RefusedPublish refused, bool isAcknowledged);

    /// <summary>Sends the acknowledgement of a message that has waited.</summary>
    void Acknowledge(AckPacket ack);

    void Fail(Exception exception);
}

/// <summary>
/// The messages of one client that a stream cannot take now. Each is sent again, to that stream or its successor alone, until it is stored. Its acknowledgement
/// waits for that, and so do all later ones, which must keep their order. Up to a limit the connection is read meanwhile, so its pings are answered.
/// Any thread.
/// </summary>
internal sealed class HeldBackPublishes(IHeldPublisher client, RefusalNotes clientNotes, TimeProvider time)
{
    public const int MaxCount = 4096;
    public const int MaxBytes = 4 << 20;

    private const int MaxBurst = 256;

    private readonly Lock _gate = new();
    private readonly StreamingConnection _sender = new() { Refusals = new RefusalNotes { IsRepeating = true } };
    private readonly List<Copy> _copies = [];
    private readonly Queue<Answer> _answers = new();

    /// <summary>The streams that have refused a try or are lost, and get no try before the pause is over. Used by the loop alone.</summary>
    private readonly HashSet<IPublishTarget> _resting = [];

    /// <summary>The streams that have refused a message while they were still there, since the last time that none waited. Under the lock.</summary>
    private readonly HashSet<IPublishTarget> _refusing = [];

    private TaskCompletionSource? _room;
    private TaskCompletionSource? _answered;
    private TaskCompletionSource? _settled;
    private long _bytes;
    private bool _isRunning;
    private volatile bool _isStopped;

    /// <summary>Whether an acknowledgement that is sent now would overtake one that waits.</summary>
    public bool IsBusy => Volatile.Read(ref _isRunning);

    /// <summary>Under the lock.</summary>
    private bool IsFull => Math.Max(_answers.Count, _copies.Count) >= MaxCount || _bytes >= MaxBytes;

    /// <summary>Whether no message waits merely for a move or a successor. Under the lock.</summary>
    private bool IsSettled => _isStopped || _copies.TrueForAll(copy => _refusing.Contains(copy.Refused.Channel!));

    /// <summary>Completes when less waits than the limits allow.</summary>
    public Task WhenRoomAsync()
    {
        lock (_gate)
        {
            return IsFull ? (_room ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    /// <summary>Completes when no acknowledgement waits.</summary>
    public Task WhenAnsweredAsync()
    {
        lock (_gate)
        {
            return _answers.Count > 0 ? (_answered ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    /// <summary>Completes when all messages are stored, but for those of streams that have refused one.</summary>
    public Task WhenStoredOrRefusedAsync()
    {
        lock (_gate)
        {
            return IsSettled ? Task.CompletedTask : (_settled ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Whether the PUBREC for a packet id waits here.</summary>
    public bool HasReceived(ushort packetId)
    {
        lock (_gate)
        {
            return _answers.Any(answer => answer.Ack is { Kind: PacketKind.PubRec } ack && ack.Id == packetId);
        }
    }

    /// <summary>Takes the acknowledgements of a round, and its messages that wait for room.</summary>
    /// <param name="acks">The acknowledgements.</param>
    /// <param name="waiting">The messages. A ticket is the index of an acknowledgement, or negative for a message without one.</param>
    /// <param name="since">When the retained ones among them were refused; null if there are none.</param>
    /// <returns>False if too much waits already. A round without acknowledgements is then dropped, and after any other the client is not to be read.</returns>
    public bool Add(List<AckPacket> acks, List<RefusedPublish> waiting, HeldSince? since)
    {
        lock (_gate)
        {
            var hasRoom = !IsFull;
            if (!hasRoom && acks.Count == 0)
            {
                return false;
            }

            var answers = acks.ConvertAll(static ack => new Answer { Ack = ack });
            answers.ForEach(_answers.Enqueue);
            foreach (var refused in waiting)
            {
                var copy = new Copy(refused, refused.Ticket >= 0 ? answers[refused.Ticket] : null, since) { HeldAt = time.GetUtcNow() };
                copy.Answer?.OpenCount += 1;
                _copies.Add(copy);
                _bytes += copy.Cost;
            }

            if (!_isRunning)
            {
                _refusing.Clear();
            }

            waiting.ForEach(NoteRefusal);
            NameWaiting();
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(RunAsync);
            }

            return hasRoom;
        }
    }

    /// <summary>Gives up what waits. It has no acknowledgement, so the client sends it again on its next connection.</summary>
    public void Stop() => _isStopped = true;

    private void NoteRefusal(RefusedPublish refused)
    {
        if (refused.Verdict.Reason is not (PublishRefusal.None or PublishRefusal.ChannelEnded))
        {
            lock (_gate)
            {
                _refusing.Add(refused.Channel!);
            }
        }
    }

    /// <summary>Whether a message without a stream goes on waiting. One that has merely met the deletion is like one that comes a moment later.</summary>
    private bool AwaitsSuccessor(Copy copy)
    {
        lock (_gate)
        {
            return (_refusing.Contains(copy.Refused.Channel!) || copy.Refused.Channel!.Capture!.IsMoving)
                && time.GetElapsedTime(copy.LostAt!.Value) < CallTimes.Of(time).Timeout;
        }
    }

    /// <summary>Leaves out the messages for streams that have lost their leader and have none yet. A try that is left in doubt ends the connection.</summary>
    private async Task<List<Copy>> KeepLedAsync(List<Copy> burst)
    {
        foreach (var channel in burst.Where(static copy => copy.LacksLeader).Select(static copy => copy.Refused.Channel!).Distinct())
        {
            if (!await channel.HasLeaderAsync())
            {
                _resting.Add(channel);
            }
        }

        return burst.FindAll(copy => !_resting.Contains(copy.Refused.Channel!));
    }

    private async Task RunAsync()
    {
        try
        {
            var (backoff, length) = (new Backoff(CallTimes.Of(time).JobPause / 20, CallTimes.Of(time).JobPause), 1);
            var reviewed = time.GetTimestamp();
            Task? pause = null;
            _resting.Clear();

            // The burst is chosen first, since a later message in it may wait for the successor of a stream that has just gone.
            while (TryChooseBurst(length, out var burst) && (!RedirectLost() || TryChooseBurst(length, out burst)))
            {
                pause ??= _resting.Count > 0 ? Task.Delay(backoff.Next(), time) : null;
                if (time.GetElapsedTime(reviewed) >= RetainedMessages.ReviewInterval)
                {
                    await RemoveOutdatedAsync();
                    reviewed = time.GetTimestamp();
                }
                else if (pause is not null && (burst is [] || pause.IsCompleted))
                {
                    await pause;
                    _resting.Clear();
                    (pause, length) = (null, 1);
                }
                else
                {
                    var mustGoAlone = await StoreAsync(await KeepLedAsync(burst), isOneEach: length == 1);
                    length = mustGoAlone ? 1 : Math.Min(2 * length, MaxBurst);
                    if (_resting.Count == 0)
                    {
                        backoff.Reset();
                    }
                }
            }
        }
        catch (Exception exception)
        {
            client.Fail(exception);
            lock (_gate)
            {
                _isStopped = true;
                _settled?.SetResult();
                _settled = null;
            }
        }
    }

    /// <summary>Sends the acknowledgements that are due, and chooses the oldest messages of each stream that does not rest; false once nothing waits.</summary>
    private bool TryChooseBurst(int length, out List<Copy> burst)
    {
        while (true)
        {
            Answer? due;
            lock (_gate)
            {
                if (_isStopped || !_answers.TryPeek(out due) || due.OpenCount > 0)
                {
                    var streams = _copies.GroupBy(static copy => copy.Refused.Channel!).Where(copies => !_resting.Contains(copies.Key));
                    burst = [.. streams.SelectMany(copies => copies.Take(length))];
                    _isRunning = _copies.Count > 0 || _isStopped;
                    if (_settled is not null && IsSettled)
                    {
                        _settled.SetResult();
                        _settled = null;
                    }

                    if (!IsFull)
                    {
                        _room?.SetResult();
                        _room = null;
                    }

                    return _copies.Count > 0 && !_isStopped;
                }
            }

            // It stays in the queue until it is sent, so that a repetition of its message is recognised.
            client.Acknowledge(due.Ack);
            lock (_gate)
            {
                _answers.Dequeue();
                if (_answers.Count == 0)
                {
                    _answered?.SetResult();
                    _answered = null;
                }
            }
        }
    }

    /// <summary>
    /// Lets the messages that have lost their stream wait for its successor, in their places; false if there are none. An operator who replaces a stream
    /// needs two requests, so a successor has the time of one call to appear.
    /// </summary>
    private bool RedirectLost()
    {
        List<Copy> lost;
        lock (_gate)
        {
            foreach (var copy in _copies)
            {
                copy.LostAt = copy.Refused.HasLostItsStream ? copy.LostAt ?? time.GetTimestamp() : null;
            }

            lost = _copies.FindAll(static copy => copy.LostAt is not null);
        }

        if (lost is [])
        {
            return false;
        }

        HashSet<Copy> done = [];
        var isBehindOther = false;
        foreach (var copy in lost)
        {
            // The successor may appear at any moment, and must not get a message before an earlier one that has found none.
            var next = isBehindOther ? copy.Refused : client.Redirect(copy.Refused);
            if (ReferenceEquals(next, copy.Refused))
            {
                if (isBehindOther || AwaitsSuccessor(copy))
                {
                    isBehindOther = true;
                    _resting.Add(copy.Refused.Channel!);
                    continue;
                }
            }
            else if (next is { CanWait: true })
            {
                (copy.Refused, copy.LacksLeader, copy.LostAt) = (next, false, null);
                continue;
            }
            else if (next is not null)
            {
                Judge(copy, next);
            }

            done.Add(copy);
        }

        Remove(done);
        return true;
    }

    /// <summary>Only the oldest messages are tried, but each retained one must see that its topic was cleared while the stream still shows that.</summary>
    private async Task RemoveOutdatedAsync()
    {
        Copy[] copies;
        lock (_gate)
        {
            copies = [.. _copies.Where(static copy => copy.Since is not null)];
        }

        foreach (var page in copies.Chunk(MaxBurst))
        {
            var messages = await RenewAsync(page);
            Remove([.. page.Where((_, place) => messages[place] is null)]);
        }
    }

    private Task<HeldRecord?[]> RenewAsync(IEnumerable<Copy> copies) =>
        Task.WhenAll(copies.Select(copy => client.RenewAsync(copy.Refused, copy.Since, copy.HeldAt, _sender.Refusals!).AsTask()));

    /// <summary>Sends messages again, and removes those that need no further try.</summary>
    /// <param name="burst">The messages.</param>
    /// <param name="isOneEach">Whether each stream gets only its oldest one.</param>
    /// <returns>Whether one has found no room among others. It may be refused for one of those, so a try of its own follows at once.</returns>
    private async Task<bool> StoreAsync(List<Copy> burst, bool isOneEach)
    {
        var notes = _sender.Refusals!;
        notes.BeginRun();
        var messages = await RenewAsync(burst);
        foreach (var (ticket, copy) in burst.Index())
        {
            if (messages[ticket] is not { Message: var message })
            {
                continue;
            }

            notes.Ticket = ticket;
            _sender.OnPublishIssued(message.Cost);
            if (!copy.Refused.Channel!.TryAdd(_sender, message, ackInbox: []))
            {
                _sender.OnPublishRefused(message.Cost);
            }
        }

        foreach (var channel in burst.Select(static copy => copy.Refused.Channel!).Distinct())
        {
            channel.SendSoon();
        }

        await _sender.WhenPublishesCompletedAsync().WaitAsync(PublishBacklog.Timeout, time);
        var (done, mustGoAlone) = (burst.ToHashSet(), false);
        foreach (var refused in notes.TakeAll() ?? [])
        {
            messages[refused.Ticket] = null;
            if (client.IsOutdated(refused))
            {
                continue;
            }

            var copy = burst[refused.Ticket];
            if (client.HoldsBack(refused))
            {
                done.Remove(copy);
                copy.LacksLeader = refused.Verdict.Reason == PublishRefusal.LeadershipLost;
                NoteRefusal(refused);
                if (!isOneEach && RefusedPublish.LacksRoom(refused.Verdict))
                {
                    mustGoAlone = true;
                }
                else if (refused.Verdict.Reason != PublishRefusal.None || refused.Channel!.Capture?.IsMoving == true)
                {
                    _resting.Add(refused.Channel!);
                }
            }
            else
            {
                Judge(copy, refused);
            }
        }

        foreach (var (ticket, copy) in burst.Index())
        {
            if (messages[ticket] is not null && copy.Since is { } since)
            {
                client.OnStored(copy.Refused, since);
            }
        }

        Remove(done);
        return mustGoAlone;
    }

    private void Judge(Copy copy, RefusedPublish refused)
    {
        var reason = client.Judge(refused, isAcknowledged: copy.Answer is not null);
        if (copy.Answer is { } answer)
        {
            answer.Ack = answer.Ack with { Reason = reason };
        }
    }

    private void Remove(HashSet<Copy> done)
    {
        lock (_gate)
        {
            foreach (var copy in done)
            {
                copy.Answer?.OpenCount -= 1;
                _bytes -= copy.Cost;
            }

            _copies.RemoveAll(done.Contains);
            NameWaiting();
        }
    }

    /// <summary>Under the lock.</summary>
    private void NameWaiting() => clientNotes.HoldBack([.. _copies.Select(static copy => copy.Refused)]);

    /// <summary>A message as one stream is to store it.</summary>
    private sealed class Copy(RefusedPublish refused, Answer? answer, HeldSince? since)
    {
        public RefusedPublish Refused { get; set; } = refused;

        public HeldSince? Since => since;

        public required DateTimeOffset HeldAt { get; init; }

        /// <summary>Null for a message of QoS 0.</summary>
        public Answer? Answer => answer;

        public int Cost { get; } = refused.Message!.Message.Cost;

        /// <summary>The timestamp since which it has had no stream.</summary>
        public long? LostAt { get; set; }

        /// <summary>Whether its last try has found no leader.</summary>
        public bool LacksLeader { get; set; } = refused.Verdict.Reason == PublishRefusal.LeadershipLost;
    }

    private sealed class Answer
    {
        public AckPacket Ack { get; set; }

        /// <summary>The streams that have yet to store its message.</summary>
        public int OpenCount { get; set; }
    }
}
