using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream that keeps messages only while readers want them: finds the messages that are done with. That takes two things: no reader still
/// wants the message, and one has really acknowledged or stored it. So a message that readers have only passed over stays, as does one that none has wanted
/// yet. A message is checked when a reader of its subject passes it, changes or leaves, and all are checked under a new leader. On the channel's worker.
/// </summary>
internal sealed class InterestRetention(ChannelStateMachine machine, StreamTail stream, IBatchReader reader) : IDisposable
{
    /// <summary>Most messages checked in one turn, before other work gets to run.</summary>
    private const int MaxPerTurn = 10_000;

    private readonly RecordReader _reader = new(reader);
    private readonly RangeSet _due = new();
    private readonly List<InterestedReader> _found = [];

    /// <summary>The entries of <see cref="_needs"/> by the numbers of their consumers, and by the names of their copying streams.</summary>
    private readonly Dictionary<ulong, InterestedReader> _consumers = [];

    private Dictionary<string, InterestedReader> _copiers = new(StringComparer.Ordinal);

    /// <summary>The consumers that <see cref="InterestedReader.MayOweBesideFilter"/>. Mostly there is none.</summary>
    private readonly List<InterestedReader> _owing = [];

    /// <summary>Messages that are due, and finished although no position shows it.</summary>
    private readonly List<Finished> _finished = [];

    /// <summary>Messages that were let in for a reader that has left since, and are not applied yet; oldest first.</summary>
    private readonly Queue<(SubjectFilter Filter, SequenceRange Sequences)> _late = new();

    /// <summary>As <see cref="_finished"/>, for single acks, whatever the consumer's filter is by now.</summary>
    private readonly RangeSet _acknowledged = new();

    /// <summary>Those of them that a consumer of a work queue has acknowledged. The consumer that has their subject by now no longer needs them.</summary>
    private readonly RangeSet _doneJobs = new();

    /// <summary>
    /// Messages that a reset beyond the end has skipped. That may be a mistake, so earlier acks of other readers no longer count, as with nats-server. It
    /// forgets this at a restart, and so does the next leader.
    /// </summary>
    private readonly RangeSet _skipped = new();

    /// <summary>Each consumer and copying stream, filed by the subjects that it wants.</summary>
    private PatternTree<InterestedReader>? _needs;
    private bool _isUnreadable;

    /// <summary>Where the next turn goes on checking. Otherwise old messages that are queued again and again would keep newer ones from their turn.</summary>
    private ulong _next;

    /// <summary>The first unacknowledged message of the consumer whose progress is being applied, from before that. An ack of all begins at 1.</summary>
    private ulong _openFrom;

    /// <summary>Whether there are messages to check. After a read failure, checking resumes when a consumer progresses or changes.</summary>
    public bool IsDue => (!_due.IsEmpty || IsLateApplied) && !_isUnreadable;

    /// <summary>Streams that mirror or source this one. Each needs a message until it reports that it is past it.</summary>
    public StreamCopier[] Copiers
    {
        set
        {
            // Like a consumer, a copy that leaves a stream of interest takes along what only it wanted.
            foreach (var (_, need) in _copiers.ExceptBy(value.Select(static copier => copier.Name), static known => known.Key))
            {
                if (stream.Settings.Retention == StreamRetention.Interest)
                {
                    var all = new RangeSet();
                    all.Add(new SequenceRange(1, machine.LastSequence));
                    _finished.Add(new Finished(need.Filter, all, By: null));
                    NoteLate(need.Filter, after: machine.LastSequence);
                }
            }

            _copiers = value.DistinctBy(static copier => copier.Name).ToDictionary(
                static copier => copier.Name,
                copier => _copiers.GetValueOrDefault(copier.Name) ?? new InterestedReader(FilterOf(copier.Filters), subscription: null),
                StringComparer.Ordinal);
            OnConsumersChanged();
        }
    }

    /// <summary>The filters of the volatile consumers that run here. Most are in no log, and each needs all its messages for as long as it lives.</summary>
    public IEnumerable<string[]> VolatileFilters { private get; init; } = [];

    private bool IsLateApplied => _late.TryPeek(out var late) && late.Sequences.Last <= machine.LastSequence;

    private PatternTree<InterestedReader> Needs => _needs ??= CollectNeeds();

    /// <summary>Whether a consumer or a copying stream wants messages of a subject.</summary>
    public bool IsWanted(ReadOnlySpan<byte> subject) => FindNeeds(subject).Count > 0;

    /// <summary>Whether a consumer, other than the named one, wants some of the messages that a filter matches.</summary>
    public bool IsTaken(SubjectFilter filter, string? except = null) =>
        Needs.FindOverlapping(filter).Any(need => need.Subscription is { Consumer: not null } consumer && consumer.DurableName != except);

    /// <summary>Notes what an entry that is about to be applied would make unknown.</summary>
    public void OnApplying(ChannelCommand command)
    {
        if (command.Progress is { } progress)
        {
            _openFrom = machine.Find(progress.Subscription)?.FirstUnacknowledged ?? 0;
            NoteAcknowledged(progress);
        }
        else if (command.ResetConsumer is { } reset && machine.Find(reset.Subscription) is { } moved)
        {
            LookAtOwed(moved, isRemoved: false);
            if (reset.LastSent <= machine.LastSequence)
            {
                _skipped.Remove(new SequenceRange(0, reset.LastSent));
            }
            else if (stream.Settings.Retention == StreamRetention.Interest)
            {
                _skipped.Add(new SequenceRange(moved.FirstUnacknowledged, machine.LastSequence));
            }
        }
        else if ((command.RemoveSubscription?.Subscription ?? command.ChangeConsumer?.Subscription) is { } number
            && _consumers.GetValueOrDefault(number) is { Subscription: { } consumer } need)
        {
            // A durable of NATS Streaming is moved by replacing its record, while another record stands in for it.
            var isRemoved = command.RemoveSubscription is not null
                && !(consumer is { Consumer: null, IsDurable: true } && machine.Subscriptions.Any(other => other != consumer && consumer.IsSameDurable(other)));
            LookAtOwed(consumer, isRemoved);
            OnLeaving(need, consumer, isRemoved);
        }
    }

    /// <summary>Rebuilds the needs and checks all messages again, since any consumer may have been added or removed.</summary>
    public void OnConsumersChanged()
    {
        (_needs, _isUnreadable) = (CollectNeeds(), false);
        _due.Add(new SequenceRange(machine.FirstSequence, machine.LastSequence));
    }

    /// <summary>
    /// Handles one consumer that was added, removed or changed. It can only have finished with messages up to its position, so only those are checked.
    /// </summary>
    public void OnConsumerChanged(ulong number)
    {
        _isUnreadable = false;
        var needs = Needs;
        if (_consumers.Remove(number, out var former))
        {
            needs.Remove(former.Filter, former);
            _owing.Remove(former);
        }

        if (machine.Find(number) is { } consumer)
        {
            var need = _consumers[number] = NeedOf(consumer);
            Add(needs, need);
            LookAt(need.Filter, consumer.LastSent);
        }
    }

    /// <summary>Queues the messages that a consumer has acknowledged for a check.</summary>
    public void OnProgress(Progress progress)
    {
        _isUnreadable = false;
        foreach (var range in progress.Acknowledged)
        {
            LookAt(new SequenceRange(Math.Max(range.First, _openFrom), range.Last));
            if (!_skipped.IsEmpty && range.First <= _skipped.Ranges[^1].Last && _consumers.GetValueOrDefault(progress.Subscription) is { } need)
            {
                var done = new RangeSet();
                done.Add(new SequenceRange(Math.Max(range.First, need.PassedTo + 1), range.Last));
                _finished.Add(new Finished(need.Filter, done, By: null));
            }
        }
    }

    /// <summary>Notes how far a copying stream is, and what it has stored; queues these messages for a check.</summary>
    public void OnCopied(ExcerptRequest request)
    {
        var need = request.Consumer is null
            ? _copiers.GetValueOrDefault(request.Copier)
            : _consumers.GetValueOrDefault(machine.FindConsumer(request.Consumer)?.Number ?? 0);
        if (need is null)
        {
            return;
        }

        _isUnreadable = false;
        if (need.Subscription is null)
        {
            // An older server does not say what it has passed over. It has at least stored what follows its first position.
            LookAt(new SequenceRange(need.Copied + 1, request.After));
            (need.Copied, need.PassedTo) = (request.After, request.Report?.PassedTo ?? Math.Min(need.PassedTo, request.After));
        }

        if (request.Report?.Stored is [var first, ..] stored)
        {
            var ranges = new RangeSet();
            Array.ForEach(stored, ranges.Add);
            _finished.Add(new Finished(need.Filter, ranges, need));
            LookAt(first with { Last = stored[^1].Last });
        }
    }

    /// <summary>Removes messages that are no longer needed, as many as one turn allows, and returns their number.</summary>
    public ulong RemoveDone()
    {
        _owing.RemoveAll(static need => !need.MayOweBesideFilter);
        while (IsLateApplied)
        {
            var ((filter, sequences), done) = (_late.Dequeue(), new RangeSet());
            done.Add(sequences);
            _finished.Add(new Finished(filter, done, By: null));
            LookAt(sequences);
        }

        var removed = 0ul;
        for (var looks = 0; looks < MaxPerTurn && IsDue;)
        {
            var range = _due.FindRangeFrom(_next) ?? _due.Ranges[0];
            var last = Math.Min(range.Last, range.First + (ulong)(MaxPerTurn - looks) - 1);
            _due.Remove(range with { Last = last });
            _next = _due.IsEmpty ? 0 : last + 1;
            looks += (int)(last - range.First) + 1;
            for (var sequence = machine.Removed.NextOutside(Math.Max(range.First, machine.FirstSequence)); sequence <= last;
                sequence = machine.Removed.NextOutside(sequence + 1))
            {
                try
                {
                    removed += TryRemove(sequence) ? 1ul : 0;
                }
                catch (UnreadableException)
                {
                    // A damaged log is being repaired, and an unreachable store comes back, so check these messages later.
                    _isUnreadable = true;
                    _due.Add(new SequenceRange(sequence, last));
                    return removed;
                }
            }
        }

        if (_due.IsEmpty)
        {
            _finished.Clear();
            _acknowledged.Clear();
            _doneJobs.Clear();
        }

        return removed;
    }

    public void Dispose() => _reader.Dispose();

    private bool TryRemove(ulong sequence)
    {
        // Subscribers pass over a delayed message, which looks like an ack. It goes when its time has come, which in a copy it never does.
        if (!_reader.TryRead(sequence, out var record) || (stream.Settings.AllowsSchedules && MessageSchedule.IsDelayed(record)))
        {
            return false;
        }

        var subject = stream.SubjectOf(record);
        var isResentJob = stream.Settings.Retention == StreamRetention.WorkQueue && DeadLetterHeaders.IsResentJob(record);
        var finished = FindFinished(subject, sequence);
        var isDone = finished is not null || _acknowledged.Contains(sequence);
        if (!isDone && _skipped.Contains(sequence))
        {
            return false;
        }

        foreach (var need in FindNeeds(subject))
        {
            if ((need.Includes(sequence) || sequence <= need.ForgottenTo) && need != finished?.By
                && !(need.Subscription?.Consumer is not null && _doneJobs.Contains(sequence)))
            {
                return false;
            }

            // Subscribers of NATS Streaming pass over a job that was sent again for a consumer.
            isDone |= need.WasSent(sequence) && !(isResentJob && need.Subscription is { Consumer: null });
        }

        return isDone && !IsOwed(sequence) && stream.Remove(subject, sequence);
    }

    /// <summary>Whether a consumer has yet to finish a message from an earlier filter. In a work queue it leaves that job to others instead.</summary>
    private bool IsOwed(ulong sequence)
    {
        foreach (var need in _owing)
        {
            if (sequence <= need.PassedTo && need.Includes(sequence))
            {
                return stream.Settings.Retention == StreamRetention.Interest;
            }
        }

        return false;
    }

    /// <summary>Queues such messages for a check before their consumer changes, since its filter does not lead to them.</summary>
    private void LookAtOwed(SubscriptionState consumer, bool isRemoved)
    {
        if (stream.Settings.Retention == StreamRetention.Interest && _consumers.GetValueOrDefault(consumer.Number) is { MayOweBesideFilter: true } need)
        {
            LookAt(new SequenceRange(consumer.FirstUnacknowledged, need.PassedTo));
            if (isRemoved && !_due.IsEmpty)
            {
                _finished.Add(new Finished(SubjectFilter.All, new RangeSet(consumer.Pending), By: null));
            }
        }
    }

    private Finished? FindFinished(ReadOnlySpan<byte> subject, ulong sequence)
    {
        foreach (var finished in _finished)
        {
            if (finished.Sequences.Contains(sequence) && finished.Filter.Matches(subject))
            {
                return finished;
            }
        }

        return null;
    }

    /// <summary>Notes the acks of messages that a consumer had in hand when its position ceased to show what it has acknowledged.</summary>
    private void NoteAcknowledged(Progress progress)
    {
        if (_consumers.GetValueOrDefault(progress.Subscription) is not { Subscription.Pending: var pending } need)
        {
            return;
        }

        var areJobs = stream.Settings.Retention == StreamRetention.WorkQueue && need.Subscription.Consumer is not null;
        foreach (var range in progress.Acknowledged)
        {
            // Each range is searched for, since a consumer that orders by key can have a million pending ones.
            var last = Math.Min(range.Last, need.PassedTo);
            for (var from = range.First; from <= last && pending.FindRangeFrom(from) is { } held && held.First <= last; from = held.Last + 1)
            {
                var done = held with { Last = Math.Min(held.Last, range.Last) };
                _acknowledged.Add(done);
                if (areJobs)
                {
                    _doneJobs.Add(done with { Last = Math.Min(done.Last, last) });
                }
            }
        }
    }

    /// <summary>
    /// A consumer is about to go, or to change. What it has acknowledged must still be removed. If it goes from a stream of interest, so must all that only it
    /// wanted, but not what it has passed over. How far a volatile consumer has read is not known.
    /// </summary>
    private void OnLeaving(InterestedReader need, SubscriptionState consumer, bool isRemoved)
    {
        var isOfInterest = stream.Settings.Retention == StreamRetention.Interest;
        if (isRemoved || !isOfInterest)
        {
            LookAt(need.Filter, machine.LastSequence);
        }

        if (isRemoved && isOfInterest && consumer.Consumer is not { IsVolatile: true })
        {
            NoteLate(need.Filter, after: Math.Max(machine.LastSequence, need.PassedTo));
        }

        if (_due.IsEmpty || consumer.Consumer is { IsVolatile: true })
        {
            return;
        }

        var done = new RangeSet();
        var isAll = isRemoved && isOfInterest;
        done.Add(new SequenceRange(Math.Max(need.PassedTo, need.NewestUntil) + 1, isAll ? machine.LastSequence : consumer.LastSent));
        foreach (var range in consumer.Pending.Ranges)
        {
            if (isAll)
            {
                done.Add(range);
            }
            else
            {
                done.Remove(range);
            }
        }

        _finished.Add(new Finished(need.Filter, done, By: null));
    }

    private void NoteLate(SubjectFilter filter, ulong after)
    {
        if (stream.Messages.NextSequence - 1 is var last && last > after)
        {
            _late.Enqueue((filter, new SequenceRange(after + 1, last)));
        }
    }

    private void LookAt(SequenceRange range) =>
        _due.Add(new SequenceRange(machine.Removed.NextOutside(Math.Max(range.First, machine.FirstSequence)), Math.Min(range.Last, machine.LastSequence)));

    /// <summary>Queues the messages that match a filter, up to a sequence, for a check.</summary>
    private void LookAt(SubjectFilter filter, ulong limit)
    {
        var (first, last) = (ulong.MaxValue, 0UL);
        limit = Math.Min(limit, machine.LastSequence);
        var subjects = stream.Subjects.Subjects(filter);
        while (limit >= machine.FirstSequence && subjects.MoveNext())
        {
            (first, last) = (Math.Min(first, subjects.OldestSequence), Math.Max(last, Math.Min(subjects.NewestSequence, limit)));
        }

        _due.Add(new SequenceRange(first, last));
    }

    private List<InterestedReader> FindNeeds(ReadOnlySpan<byte> subject)
    {
        _found.Clear();
        Needs.Find(subject, _found);
        return _found;
    }

    private PatternTree<InterestedReader> CollectNeeds()
    {
        var (needs, known) = (new PatternTree<InterestedReader>(), _consumers.ToDictionary());
        _consumers.Clear();
        _owing.Clear();
        foreach (var consumer in machine.Consumers.Concat(machine.Subscriptions))
        {
            _consumers[consumer.Number] = known.GetValueOrDefault(consumer.Number) ?? NeedOf(consumer);
        }

        var others = VolatileFilters.Select(static filters => new InterestedReader(FilterOf(filters), subscription: null));
        foreach (var need in _consumers.Values.Concat(_copiers.Values).Concat(others))
        {
            Add(needs, need);
        }

        return needs;
    }

    private void Add(PatternTree<InterestedReader> needs, InterestedReader need)
    {
        needs.Add(need.Filter, need);
        if (need.MayOweBesideFilter)
        {
            _owing.Add(need);
        }
    }

    /// <summary>
    /// Whatever a consumer acknowledges from now on counts, even if a reset has not lowered its mark yet. Subscribers of NATS Streaming, which may share the
    /// stream, get every message, and a checkpoint does not say where they began. In doubt a message stays.
    /// </summary>
    private InterestedReader NeedOf(SubscriptionState consumer)
    {
        var need = new InterestedReader(FilterOf(consumer.Consumer?.Filters ?? []), consumer)
        {
            PassedTo = Math.Min(consumer.LastSent, consumer.Consumer?.PassedTo ?? consumer.SeenAfter),
        };
        if (consumer.FirstUnacknowledged <= need.NewestUntil)
        {
            need.Newest.UnionWith(stream.Subjects.ListNewest(need.Filter, need.NewestUntil, int.MaxValue).Where(need.Includes));
        }

        return need;
    }

    private static SubjectFilter FilterOf(IReadOnlyList<string> filters) => SubjectFilter.Of(filters) ?? SubjectFilter.All;

    /// <summary>A reader of the stream: a consumer, a subscription of NATS Streaming or, without a subscription, a copy or a volatile consumer.</summary>
    private sealed class InterestedReader(SubjectFilter filter, SubscriptionState? subscription)
    {
        public SubjectFilter Filter => filter;

        public SubscriptionState? Subscription => subscription;

        /// <summary>The position of a copying stream.</summary>
        public ulong Copied { get; set; }

        /// <summary>Later messages that the reader no longer needs, it has acknowledged or stored. Earlier ones it may only have passed over.</summary>
        public ulong PassedTo { get; set; } = ulong.MaxValue;

        /// <summary>
        /// Whether a consumer with keys or dead letters may have pending messages from an earlier filter. It still owes them a delivery or a letter. For other
        /// consumers only the present filter counts, as in nats-server.
        /// </summary>
        public bool MayOweBesideFilter => subscription is { Consumer: { OrderBy.Length: > 0 } or { DeadLetters.Length: > 0 } }
            && subscription.FirstUnacknowledged <= PassedTo;

        /// <summary>Up to here a consumer no longer knows which messages it has given up, so all stay for it.</summary>
        public ulong ForgottenTo => subscription?.Consumer?.ForgottenTo ?? 0;

        /// <summary>Up to here a consumer gets only the last message of each subject, and passes over the others.</summary>
        public ulong NewestUntil => subscription?.Consumer?.NewestUntil ?? 0;

        /// <summary>Those last messages, as far as this leader has found them unfinished.</summary>
        public HashSet<ulong> Newest { get; } = [];

        /// <summary>Whether the reader has got a message that it no longer needs, and has not just passed over it.</summary>
        public bool WasSent(ulong sequence) => sequence > PassedTo && (sequence > NewestUntil || Newest.Contains(sequence));

        /// <summary>Whether the reader still needs the message at a sequence.</summary>
        public bool Includes(ulong sequence) => subscription is null
            ? Copied < sequence
            : subscription.Consumer is { IsVolatile: true } || subscription.LastSent < sequence || subscription.Pending.Contains(sequence);
    }

    /// <param name="Filter">The subjects of the messages.</param>
    /// <param name="Sequences">Their sequences, among those of other subjects.</param>
    /// <param name="By">A reader that has stored them, whatever its position says; null for none.</param>
    private sealed record Finished(SubjectFilter Filter, RangeSet Sequences, InterestedReader? By);
}
