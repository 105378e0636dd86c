using System.Buffers;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// State that the entries of a channel's log lead to: positions, totals and subscriptions. Pure: the same entries give the same state on every replica;
/// messages themselves lie in the segments. Invariant: sequences FirstSequence..LastSequence are stored without a gap; an empty channel has First = Last + 1.
/// </summary>
public sealed class ChannelStateMachine
{
    private readonly SubscriptionTable _subscriptions = new();
    private readonly SubscriptionTable _consumers = new();
    private readonly SortedDictionary<ulong, ProducerState> _producers = [];
    private readonly SortedDictionary<string, ulong> _sources = new(StringComparer.Ordinal);
    private readonly RecentMessages _recent = new();

    public ChannelStateMachine(string name) => Name = name;

    public string Name { get; private set; }

    public ulong FirstSequence { get; private set; } = 1;

    public ulong LastSequence { get; private set; }

    /// <summary>Timestamp of the last batch, Unix nanoseconds; 0 before the first.</summary>
    public long LastTimestamp { get; private set; }

    /// <summary>The same for the last batch with a message, since one that is refused whole has a time too. Not saved: null until one is applied.</summary>
    public long? LastMessageTimestamp { get; private set; }

    /// <summary>The time of the last message, as far as it is known without reading that message; 0 before the first.</summary>
    public long NewestTimestamp => LastSequence == 0 ? 0 : LastMessageTimestamp ?? LastTimestamp;

    /// <summary>Messages that an operator took out are counted until they are trimmed; those that were lost are not.</summary>
    public long MessageCount => (long)(LastSequence + 1 - FirstSequence - Lost.Count - Removed.Count);

    /// <summary>The messages that a reader can get, which is the count to show. Limits go by <see cref="MessageCount"/>.</summary>
    public long ReadableCount => MessageCount - (long)Deleted.CountIn(new(FirstSequence, LastSequence), except: Removed);

    /// <summary>Whether messages that an operator has deleted still count against the limits.</summary>
    public bool CountsDeleted => !Deleted.IsEmpty && ReadableCount < MessageCount;

    /// <summary>The sequence of the newest message that a reader can get; 0 if there is none.</summary>
    public ulong NewestSequence => FindNewest(LastSequence);

    /// <summary>Bytes of the stored messages as <see cref="Accounting"/> reckons them.</summary>
    public ulong Bytes { get; private set; }

    /// <summary>The next number for a subscription or a member; numbers are never used twice.</summary>
    public ulong NextNumber { get; private set; } = 1;

    /// <summary>The subscriptions of NATS Streaming clients.</summary>
    public IReadOnlyCollection<SubscriptionState> Subscriptions => _subscriptions.All;

    /// <summary>The JetStream consumers.</summary>
    internal IReadOnlyCollection<SubscriptionState> Consumers => _consumers.All;

    /// <summary>Number of consumers that are not volatile, and so survive a change of leader.</summary>
    internal int LastingConsumerCount => _consumers.All.Count - _consumers.VolatileCount;

    /// <summary>Whether the channel has ended: it accepts no more entries, and clients have to wait for a new channel of the same name.</summary>
    public bool IsEnded { get; private set; }

    /// <summary>The channel's stage as a mirror of a channel on another server.</summary>
    public MirrorStage Mirror { get; private set; }

    /// <summary>The hold in which the stream stands still for its move to another cluster; 0 for none.</summary>
    internal ulong Hold { get; private set; }

    /// <summary>The hold at the stream's old home from which it has its consumers; 0 if it has not moved here.</summary>
    internal ulong Adopted { get; private set; }

    /// <summary>Subscriptions that count against <c>max_subs</c>: every member, and every durable without one.</summary>
    public int SubscriptionCount => _subscriptions.PlaceCount;

    /// <summary>Whether some subscription has a client to receive messages. An offline durable does not count.</summary>
    public bool HasActiveSubscription => _subscriptions.ActiveCount > 0;

    /// <summary>
    /// The first message that some subscription has not acknowledged; without subscriptions, the first stored message. Volatile consumers are left out: their
    /// positions are not known here. A consumer that has forgotten given-up messages may lack the ack of any message up to the last of those.
    /// </summary>
    public ulong FirstUnacknowledged => Math.Clamp(
        _subscriptions.All.Concat(_consumers.All)
            .Where(static subscription => subscription.Consumer is not { IsVolatile: true })
            .Min(subscription => subscription.Consumer?.ForgottenTo >= FirstSequence ? FirstSequence : (ulong?)subscription.FirstUnacknowledged)
        ?? FirstSequence,
        FirstSequence,
        LastSequence + 1);

    /// <summary>
    /// Messages that an operator deleted one by one. They keep their sequences, and count towards the totals, until a trim passes them or they are
    /// <see cref="Removed"/> too. A set that was handed out never changes.
    /// </summary>
    internal RangeSet Deleted { get; private set; } = new();

    /// <summary>Sequences of messages that a database has lost. They do not count towards the totals.</summary>
    internal RangeSet Lost { get; } = new();

    /// <summary>Messages removed from the middle of a stream. They do not count towards the totals. Other threads may read the set.</summary>
    internal SequenceSet Removed { get; private set; } = new();

    /// <summary>Removed messages whose erasure from the disk was requested, until a compaction has erased them.</summary>
    internal SequenceSet Erasing { get; private set; } = new();

    /// <summary>The position in each source, by the key of the <c>StreamSource</c>, recorded when the newest message from that source was trimmed.</summary>
    internal IReadOnlyDictionary<string, ulong> Sources => _sources;

    /// <summary>The next times of the schedules that have fired.</summary>
    internal ScheduleTimes Schedules { get; } = new();

    /// <summary>Whether there is a message under a sequence.</summary>
    public bool Holds(ulong sequence) => sequence >= FirstSequence && sequence <= LastSequence && !Deleted.Contains(sequence) && !Lost.Contains(sequence)
        && !Removed.Contains(sequence);

    /// <summary>How many messages there are between two sequences, both included.</summary>
    public ulong CountMessages(ulong first, ulong last)
    {
        var range = new SequenceRange(Math.Max(first, FirstSequence), Math.Min(last, LastSequence));
        return range.First > range.Last ? 0 : range.Last - range.First + 1 - Deleted.CountIn(range, except: Removed)
            - Lost.CountIn(range) - Removed.CountIn(range.First, range.Last);
    }

    /// <summary>The newest message up to a sequence; 0 if there is none.</summary>
    public ulong FindNewest(ulong until) => FindFirstOfNewest(1, until) is var newest && newest <= until && Holds(newest) ? newest : 0;

    /// <summary>The oldest of so many newest messages up to a sequence; <see cref="FirstSequence"/> if there are fewer.</summary>
    public ulong FindFirstOfNewest(ulong count, ulong until = ulong.MaxValue)
    {
        // Without gaps the upper bound is the answer, and it is tried first.
        var end = Math.Max(FirstSequence, Math.Min(until, LastSequence) + 1);
        var (low, high) = (FirstSequence, end - Math.Min(count, end - FirstSequence));
        for (var tried = high; low < high; tried = high - ((high - low) / 2))
        {
            (low, high) = CountMessages(tried, until) >= count ? (tried, high) : (low, tried - 1);
        }

        return low;
    }

    public SubscriptionState? Find(ulong number) => _subscriptions.Find(number) ?? _consumers.Find(number);

    /// <summary>Finds a queue group by its names, or a durable by its name and its client.</summary>
    internal SubscriptionState? FindSubscription(string queueGroup, string durableName, ClientId client) =>
        _subscriptions.Find(queueGroup, durableName, client);

    /// <summary>The subscription that has a member whose acks bear this secret.</summary>
    internal SubscriptionState? FindSubscription(ulong ackSecret) => _subscriptions.FindBySecret(ackSecret);

    /// <summary>The subscriptions of which a client is a member.</summary>
    internal IEnumerable<SubscriptionState> SubscriptionsOf(ClientId client) => _subscriptions.Of(client);

    internal SubscriptionState? FindConsumer(string name) => _consumers.Find(queueGroup: string.Empty, name, new ClientId(string.Empty));

    /// <summary>The remembered batches of a gateway; null if there are none.</summary>
    internal ProducerState? FindProducer(ulong producer) => _producers.GetValueOrDefault(producer);

    /// <summary>The publishers' ids of the newest messages, where the policy uses them to recognise repeated publishes.</summary>
    internal RecentMessages Recent => _recent;

    /// <summary>The gateways whose batches are remembered.</summary>
    internal IReadOnlyDictionary<ulong, ProducerState> Producers => _producers;

    /// <summary>Whether a batch begins right after the last message of a channel that has not ended.</summary>
    public bool ComesNext(in RecordBatch batch) => !IsEnded && batch.BaseSequence == LastSequence + 1;

    /// <summary>
    /// Applies a batch that the leader stamped. The batch must begin right after the last message, and must not be stored already: the leader recognises
    /// repetitions before it proposes. False if the channel has ended.
    /// </summary>
    public bool Apply(in RecordBatch batch)
    {
        if (IsEnded)
        {
            return false;
        }

        if (batch.BaseSequence != LastSequence + 1)
        {
            throw new InvalidOperationException(
                $"A batch of {new ChannelName(Name).Described} begins at {batch.BaseSequence}, but the last message is {LastSequence}.");
        }

        // What can fail comes before any change: a replica that stops at this batch saves the state, and applies the batch again after its next start.
        var verdicts = batch.Verdicts.IsEmpty ? null : VerdictList.Parser.ParseFrom(batch.Verdicts.Span);
        Remember(batch);
        _recent.Add(batch);
        LastSequence = batch.LastSequence;
        LastTimestamp = batch.Timestamp;
        LastMessageTimestamp = batch.Count > 0 ? batch.Timestamp : LastMessageTimestamp;
        Bytes += batch.AccountedBytes;
        if (batch.IsGap)
        {
            Removed.Add(batch.BaseSequence, batch.LastSequence);
            BeginAt(Removed.NextOutside(FirstSequence));
        }
        else if (batch is { Count: > 0, AccountedBytes: 0 })
        {
            Lost.Add(new(batch.BaseSequence, batch.LastSequence));
        }

        if (verdicts is not null)
        {
            Note(verdicts.Schedules);
        }

        return true;
    }

    /// <summary>
    /// Whether a command comes too late. Deliveries propose from their own threads, so a change of a consumer may get behind a hold.
    /// </summary>
    internal bool Refuses(ChannelCommand command) => IsEnded || (Hold != 0 && command.CommandCase is ChannelCommand.CommandOneofCase.Progress
        or ChannelCommand.CommandOneofCase.CreateSubscription or ChannelCommand.CommandOneofCase.RemoveSubscription
        or ChannelCommand.CommandOneofCase.ChangeConsumer or ChannelCommand.CommandOneofCase.ResetConsumer or ChannelCommand.CommandOneofCase.ReviveMessage
        or ChannelCommand.CommandOneofCase.NoteResent);

    /// <summary>Applies a command other than a batch. False if the channel <see cref="Refuses"/> it.</summary>
    internal bool Apply(ChannelCommand command)
    {
        if (Refuses(command))
        {
            return false;
        }

        switch (command.CommandCase)
        {
            case ChannelCommand.CommandOneofCase.CreateSubscription when command.CreateSubscription.Number == 0:
                Note(command.CreateSubscription);
                break;
            case ChannelCommand.CommandOneofCase.CreateSubscription:
                Create(command.CreateSubscription);
                break;
            case ChannelCommand.CommandOneofCase.AddMember:
                Claim(command.AddMember.Member.Id);
                _subscriptions.AddMember(command.AddMember.Subscription, MemberState.From(command.AddMember.Member));
                break;
            case ChannelCommand.CommandOneofCase.RemoveMember:
                _subscriptions.RemoveMember(command.RemoveMember.Subscription, new(command.RemoveMember.Member));
                break;
            case ChannelCommand.CommandOneofCase.RemoveSubscription:
                _subscriptions.Remove(command.RemoveSubscription.Subscription);
                _consumers.Remove(command.RemoveSubscription.Subscription);
                break;
            case ChannelCommand.CommandOneofCase.Progress:
                Find(command.Progress.Subscription)?.Advance(command.Progress, FirstSequence);
                break;
            case ChannelCommand.CommandOneofCase.Trim:
                Note(command.Trim.Remains);
                TrimTo(command.Trim);
                break;
            case ChannelCommand.CommandOneofCase.DeleteMessage:
                Delete(command.DeleteMessage.Sequence);
                break;
            case ChannelCommand.CommandOneofCase.Remove:
                Remove(command.Remove);
                break;
            case ChannelCommand.CommandOneofCase.Compact when command.Compact.IsErasure:
                // Erasures run from the lowest sequence upwards, so everything up to here is erased.
                Erasing.RemoveBelow(command.Compact.Last + 1);
                break;
            case ChannelCommand.CommandOneofCase.Compact:
                break;
            case ChannelCommand.CommandOneofCase.ChangeConsumer:
                _consumers.Change(command.ChangeConsumer.Subscription, command.ChangeConsumer.Consumer);
                break;
            case ChannelCommand.CommandOneofCase.ResetConsumer:
                _consumers.Find(command.ResetConsumer.Subscription)?.Reset(command.ResetConsumer.LastSent);
                break;
            case ChannelCommand.CommandOneofCase.ReviveMessage:
                _consumers.Find(command.ReviveMessage.Subscription)?.Revive(command.ReviveMessage, FirstSequence);
                break;
            case ChannelCommand.CommandOneofCase.NoteResent:
                _consumers.Find(command.NoteResent.Subscription)?.Note(command.NoteResent.Letter);
                break;
            case ChannelCommand.CommandOneofCase.StartAt when LastSequence == 0:
                (FirstSequence, LastSequence) = (command.StartAt.FirstSequence, command.StartAt.FirstSequence - 1);
                break;
            case ChannelCommand.CommandOneofCase.StartAt:
                break;
            case ChannelCommand.CommandOneofCase.ForgetOrigins:
                foreach (var producer in command.ForgetOrigins.Origins)
                {
                    _producers.Remove(producer);
                }

                break;
            case ChannelCommand.CommandOneofCase.End:
                IsEnded = (command.End.WithMessages || command.End.LastSequence == LastSequence)
                    && command.End.NextNumber == NextNumber && !HasActiveSubscription;
                break;
            case ChannelCommand.CommandOneofCase.BeginMirror:
                BeginMirror(command.BeginMirror.FirstSequence);
                break;
            case ChannelCommand.CommandOneofCase.EndMirror:
                EndMirror(command.EndMirror.Durables);
                break;
            case ChannelCommand.CommandOneofCase.SetHold:
                Hold = command.SetHold.Hold;
                break;
            case ChannelCommand.CommandOneofCase.Adopt:
                Adopt(command.Adopt);
                break;
            default:
                throw new InvalidOperationException($"The log of {new ChannelName(Name).Described} holds a command unknown here: {command.CommandCase}.");
        }

        return true;
    }

    internal static ChannelStateMachine Restore(ReadOnlySpan<byte> bytes)
    {
        var state = ChannelState.Parser.ParseFrom(bytes);
        var machine = new ChannelStateMachine(state.Name)
        {
            FirstSequence = state.FirstSequence,
            LastSequence = state.LastSequence,
            LastTimestamp = state.LastTimestamp,
            Bytes = state.Bytes,
            NextNumber = state.NextNumber,
            IsEnded = state.IsEnded,
            Mirror = (MirrorStage)state.Mirror,
            Hold = state.Hold,
            Adopted = state.Adopted,
        };
        foreach (var subscription in state.Subscriptions)
        {
            machine._subscriptions.Add(SubscriptionState.From(subscription));
        }

        foreach (var consumer in state.Consumers)
        {
            machine._consumers.Add(SubscriptionState.From(consumer));
        }

        foreach (var producer in state.Origins)
        {
            machine._producers.Add(producer.Origin, ProducerState.From(producer));
        }

        foreach (var range in state.Deleted)
        {
            machine.Deleted.Add(new(range.First, range.Last));
        }

        foreach (var range in state.Lost)
        {
            machine.Lost.Add(new(range.First, range.Last));
        }

        machine.Removed = SequenceSet.Read(state.Removed.Span);
        machine.Erasing = SequenceSet.Read(state.Erasing.Span);
        machine.Note(state.Sources);
        machine.Note(state.Schedules);
        machine._recent.Restore(state.RecentIds);

        return machine;
    }

    /// <inheritdoc cref="SubscriptionState.ToRecord"/>
    internal byte[] Save(bool withUnsaved = false)
    {
        var state = new ChannelState
        {
            Name = Name,
            FirstSequence = FirstSequence,
            LastSequence = LastSequence,
            LastTimestamp = LastTimestamp,
            Bytes = Bytes,
            NextNumber = NextNumber,
            IsEnded = IsEnded,
            Mirror = (uint)Mirror,
            Hold = Hold,
            Adopted = Adopted,
        };
        state.Subscriptions.AddRange(_subscriptions.All.Select(subscription => subscription.ToRecord()));
        state.Consumers.AddRange(_consumers.All.Select(consumer => consumer.ToRecord(withUnsaved)));
        state.Origins.AddRange(_producers.Select(producer => producer.Value.ToRecord(producer.Key)));
        state.RecentIds.AddRange(_recent.ToRecords());
        state.Deleted.AddRange(Deleted.Ranges.Select(static range => new Log.Range { First = range.First, Last = range.Last }));
        state.Lost.AddRange(Lost.Ranges.Select(static range => new Log.Range { First = range.First, Last = range.Last }));
        state.Removed = Save(Removed);
        state.Erasing = Save(Erasing);
        state.Sources.AddRange(_sources.Select(static source => new SourcePosition { Source = source.Key, Sequence = source.Value }));
        state.Schedules.AddRange(Schedules.ToRecords());
        return state.ToByteArray();
    }

    private static ByteString Save(SequenceSet sequences)
    {
        var written = new ArrayBufferWriter<byte>();
        sequences.WriteTo(written);
        return UnsafeByteOperations.UnsafeWrap(written.WrittenMemory);
    }

    /// <summary>Remembers a batch in order to recognise a retry. Batches without a producer are never sent again, and so are skipped.</summary>
    private void Remember(in RecordBatch batch)
    {
        if (batch.ProducerId == 0)
        {
            return;
        }

        if (!_producers.TryGetValue(batch.ProducerId, out var producer))
        {
            _producers.Add(batch.ProducerId, producer = new ProducerState());
        }

        if (batch.BatchNumber <= producer.LastNumber)
        {
            throw new InvalidOperationException(
                $"Batch {batch.BatchNumber} of a gateway would be stored twice in {new ChannelName(Name).Described}: {producer.LastNumber} is there.");
        }

        producer.Add(batch.BatchNumber, batch.BaseSequence, batch.Timestamp, batch.Verdicts);
    }

    private void Create(SubscriptionRecord record)
    {
        Claim(record.Number);
        foreach (var member in record.Members)
        {
            Claim(member.Id);
        }

        // A released leader may have chosen a number that a note took first. The volatile consumer runs without its note.
        if (record.Consumer is not null && _consumers.Find(record.Number) is { Consumer.IsVolatile: true })
        {
            _consumers.Remove(record.Number);
        }

        (record.Consumer is null ? _subscriptions : _consumers).Add(SubscriptionState.From(record));
    }

    /// <summary>Records a volatile consumer, which runs without the log. Its number is assigned here, since the proposer does not wait for it.</summary>
    private void Note(SubscriptionRecord consumer)
    {
        if (FindConsumer(consumer.DurableName) is null)
        {
            Create(new SubscriptionRecord(consumer) { Number = NextNumber });
        }
    }

    private void Claim(ulong number) => NextNumber = Math.Max(NextNumber, number + 1);

    private void Delete(ulong sequence)
    {
        if (Holds(sequence))
        {
            Deleted = new RangeSet(Deleted);
            Deleted.Add(new(sequence, sequence));
        }
    }

    private void BeginMirror(ulong firstSequence)
    {
        Mirror = MirrorStage.Copying;
        if (firstSequence > LastSequence + 1)
        {
            TrimTo(new Trim { FirstSequence = LastSequence + 1, Bytes = Bytes });
            (FirstSequence, LastSequence) = (firstSequence, firstSequence - 1);
        }
    }

    private void EndMirror(IEnumerable<SubscriptionRecord> durables)
    {
        if (Mirror != MirrorStage.Copying)
        {
            return;
        }

        Mirror = MirrorStage.Finished;
        foreach (var durable in durables.Where(durable => !_subscriptions.All.Any(known => known.IsSameDurable(durable))))
        {
            var number = NextNumber;
            Create(new SubscriptionRecord(durable) { Number = number });
            Find(number)!.TrimBelow(FirstSequence);
            Find(number)!.CutBehind(LastSequence);
        }
    }

    /// <summary>A leader that was lost may repeat this for a stream that is open by now, where it must change nothing.</summary>
    private void Adopt(Adopt state)
    {
        if (state.Hold <= Adopted)
        {
            return;
        }

        Adopted = state.Hold;
        _consumers.All.Select(static consumer => consumer.Number).ToList().ForEach(_consumers.Remove);
        foreach (var consumer in state.Consumers)
        {
            Create(new SubscriptionRecord(consumer) { Number = NextNumber });
        }

        Note(state.Schedules);
    }

    private void TrimTo(Trim trim)
    {
        if (trim.FirstSequence <= FirstSequence)
        {
            return;
        }

        if (trim.FirstSequence > LastSequence + 1 || trim.Bytes > Bytes)
        {
            throw new InvalidOperationException(
                $"A trim of {new ChannelName(Name).Described} to {trim.FirstSequence} goes beyond what it holds, {FirstSequence} to {LastSequence}.");
        }

        Bytes -= trim.Bytes;
        BeginAt(trim.FirstSequence);
    }

    private void Remove(Remove removed)
    {
        foreach (var (first, last) in RemovedRuns.Read(removed))
        {
            Removed.Add(Math.Max(first, FirstSequence), last);
            Schedules.Remove(first, last);
            if (removed.IsErasure)
            {
                Erasing.Add(first, last);
            }
        }

        Bytes -= removed.Bytes;
        Note(removed.Remains);
        BeginAt(Removed.NextOutside(FirstSequence));
    }

    private void Note(Remains? remains) => Note(remains?.Sources ?? []);

    private void Note(IEnumerable<SourcePosition> sources)
    {
        foreach (var source in sources)
        {
            _sources[source.Source] = source.Sequence;
        }
    }

    private void Note(IEnumerable<ScheduleTime> times)
    {
        foreach (var time in times)
        {
            Schedules.Set(time);
        }
    }

    /// <summary>Moves the channel's first sequence forward, and forgets all state about earlier messages.</summary>
    private void BeginAt(ulong firstSequence)
    {
        if (firstSequence == FirstSequence)
        {
            return;
        }

        FirstSequence = firstSequence;
        Removed.RemoveBelow(FirstSequence);
        Schedules.Remove(0, FirstSequence - 1);
        Lost.Remove(new(0, FirstSequence - 1));
        if (!Deleted.IsEmpty)
        {
            Deleted = new RangeSet(Deleted);
            Deleted.Remove(new(0, FirstSequence - 1));
        }

        foreach (var subscription in _subscriptions.All.Concat(_consumers.All))
        {
            subscription.TrimBelow(FirstSequence);
        }
    }
}
