using System.Runtime.InteropServices;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Lets one message of each key be under way. Later ones are <em>held</em>: the delivery passes over them, they stay pending in the log, and only their
/// sequences are kept here. A key is known only while it has a message under way or held. Pure: time is an argument, and a key is a hash.
/// <para>
/// A message that is <em>finished</em> keeps its key until it is <em>settled</em>, which means that the log knows. Otherwise a new leader would deliver it
/// again after its successor. So in the log only the first pending message of a key can have been sent, and a new leader rebuilds all from the pending
/// messages, which it <em>inherits</em> and reads as it needs them.
/// </para>
/// </summary>
/// <param name="maxRuns">Most runs of consecutive held messages of one key.</param>
internal sealed class KeyOrder(int maxRuns)
{
    /// <summary>Finished messages for which the log is asked although no successor waits.</summary>
    private const int MaxUnsettled = 4096;

    /// <summary>Capacity for runs that is kept when none is held.</summary>
    private const int KeptRuns = 4096;

    private const int None = -1;

    private readonly Dictionary<ulong, KeyQueue> _queues = [];

    /// <summary>The keys of the messages under way, by sequence.</summary>
    private readonly Dictionary<ulong, ulong> _keys = [];

    /// <summary>Keys whose first held message may go, by its sequence, so that the channel is read forwards. Entries may be outdated.</summary>
    private readonly PriorityQueue<ulong, ulong> _ready = new();

    /// <summary>The key of each message that is finished and not settled.</summary>
    private readonly Queue<ulong> _finished = new();

    /// <summary>The linked lists of all queues, and that of free entries.</summary>
    private List<Run> _runs = [];
    private int _free = None;
    private int _runCount;
    private RangeSet _inherited = new();

    /// <summary>Inherited messages up to here are claimed. They stay in the set, because taking out its first range moves all others.</summary>
    private ulong _claimedTo;
    private ulong _inheritedCount;
    private ulong _heldCount;

    /// <summary>Messages that are held or inherited.</summary>
    public ulong WaitingCount => _heldCount + _inheritedCount;

    public bool IsFull => _runCount >= maxRuns;

    /// <summary>Whether a held message has begun to wait for a finished one since the last <see cref="BeginSettling"/>.</summary>
    public bool IsAwaited { get; private set; }

    /// <summary>While no message can be held, a key that is finished and not settled would stop the delivery as a busy one does.</summary>
    public bool ShouldSettle => IsAwaited || _finished.Count >= (IsFull ? 1 : MaxUnsettled);

    /// <summary>Keys that take memory, for tests.</summary>
    internal int KeyCount => _queues.Count;

    /// <summary>Adds pending messages whose keys are not known yet. They must follow all earlier ones.</summary>
    public void Inherit(SequenceRange range)
    {
        if (range.First <= range.Last)
        {
            _inherited.Add(range);
            _inheritedCount += range.Last - range.First + 1;
        }
    }

    /// <summary>The first inherited message from a sequence on. All are to be claimed before a new message is started or held.</summary>
    public bool TryFindInherited(ulong from, out ulong sequence) => _inherited.TryFindNext(Math.Max(from, _claimedTo + 1), out sequence);

    public bool IsInherited(ulong sequence) => sequence > _claimedTo && _inherited.Contains(sequence);

    /// <summary>Takes a message from the inherited ones, if it is among them.</summary>
    public void Claim(ulong sequence)
    {
        if (_inheritedCount == 0 || !IsInherited(sequence))
        {
            return;
        }

        if (--_inheritedCount == 0)
        {
            (_inherited, _claimedTo) = (new RangeSet(), 0);
        }
        else if (TryFindInherited(0, out var first) && first == sequence)
        {
            _claimedTo = sequence;
        }
        else
        {
            _inherited.Remove(new SequenceRange(sequence, sequence));
        }
    }

    /// <summary>Whether a further message of a key has to be held.</summary>
    public bool IsBusy(ulong key) => _queues.ContainsKey(key);

    /// <summary>Notes that a message is under way. A key can have several if they were sent before the order was switched on.</summary>
    public void Start(ulong sequence, ulong key, long now)
    {
        if (_keys.TryAdd(sequence, key))
        {
            ref var queue = ref QueueOf(key);
            (queue.Blocker, queue.Since) = queue.Started++ == 0 ? (sequence, now) : (queue.Blocker, queue.Since);
        }
    }

    /// <summary>Holds a message until the earlier ones of its key are settled.</summary>
    public void Hold(ulong sequence, ulong key)
    {
        ref var queue = ref QueueOf(key);
        if (queue is { Started: 0, Unsettled: 0, Head: None })
        {
            _ready.Enqueue(key, sequence);
        }

        IsAwaited |= queue is { Unsettled: > 0, Head: None };
        Insert(ref queue, sequence);
    }

    public bool IsHeld(ulong sequence, ulong key) =>
        _queues.TryGetValue(key, out var queue) && RunsFrom(queue.Head).Any(run => run.First <= sequence && sequence <= run.Last);

    /// <summary>A held message that may go now. It stays the next until it is started or dropped.</summary>
    public bool TryPeekReady(out ulong sequence)
    {
        for (; _ready.TryPeek(out var key, out _); _ready.Dequeue())
        {
            if (_queues.TryGetValue(key, out var queue) && queue is { Started: 0, Unsettled: 0, Head: not None })
            {
                sequence = _runs[queue.Head].First;
                return true;
            }
        }

        sequence = 0;
        return false;
    }

    /// <summary>Starts the message that <see cref="TryPeekReady"/> named.</summary>
    public void StartReady(long now)
    {
        var key = _ready.Dequeue();
        Start(TakeFirst(ref QueueOf(key)), key, now);
    }

    /// <summary>Forgets the message that <see cref="TryPeekReady"/> named, which is gone.</summary>
    public void DropReady()
    {
        var key = _ready.Peek();
        ref var queue = ref QueueOf(key);
        TakeFirst(ref queue);
        if (queue.Head == None)
        {
            _queues.Remove(_ready.Dequeue());
        }
    }

    /// <summary>Notes that a message was acknowledged, given up or removed, if it was under way.</summary>
    public void Finish(ulong sequence)
    {
        if (_keys.Remove(sequence, out var key))
        {
            ref var queue = ref QueueOf(key);
            (queue.Started, queue.Unsettled) = (queue.Started - 1, queue.Unsettled + 1);
            IsAwaited |= queue.Head != None;
            _finished.Enqueue(key);
        }
    }

    /// <summary>Returns the number to pass to <see cref="Settle"/> once the log has all that is finished by now.</summary>
    public int BeginSettling()
    {
        IsAwaited = false;
        return _finished.Count;
    }

    /// <summary>Frees the keys of the messages that were finished first.</summary>
    public void Settle(int count)
    {
        while (count-- > 0)
        {
            var key = _finished.Dequeue();
            ref var queue = ref QueueOf(key);
            if (--queue.Unsettled > 0 || queue.Started > 0)
            {
                continue;
            }

            if (queue.Head == None)
            {
                _queues.Remove(key);
            }
            else
            {
                _ready.Enqueue(key, _runs[queue.Head].First);
            }
        }
    }

    /// <summary>The oldest message that is held or inherited; <c>ulong.MaxValue</c> for none. Looks at every key.</summary>
    public ulong FindFirstWaiting()
    {
        var first = TryFindInherited(0, out var inherited) ? inherited : ulong.MaxValue;
        return _queues.Values.Where(static queue => queue.Head != None).Select(queue => _runs[queue.Head].First).Append(first).Min();
    }

    /// <summary>The messages under way, each with the time since when it is, and the number of messages that are held behind it.</summary>
    public IEnumerable<(ulong Sequence, long Since, ulong HeldCount)> ListStarted() =>
        _queues.Values.Where(static queue => queue.Started > 0).Select(static queue => (queue.Blocker, queue.Since, queue.HeldCount));

    /// <summary>Forgets the held and inherited messages that are gone, and returns them in order. Looks at every one.</summary>
    public List<ulong> Sweep(Func<ulong, bool> isGone)
    {
        var (gone, runs, inherited, claimedTo) = (new List<ulong>(), _runs, _inherited, _claimedTo);
        (_runs, _free, _runCount, _heldCount, _inherited, _claimedTo, _inheritedCount) = ([], None, 0, 0, new RangeSet(), 0, 0);
        foreach (var range in inherited.Ranges)
        {
            for (var sequence = Math.Max(range.First, claimedTo + 1); sequence <= range.Last; sequence++)
            {
                if (Stays(sequence))
                {
                    Inherit(new SequenceRange(sequence, sequence));
                }
            }
        }

        foreach (var key in _queues.Keys.ToList())
        {
            ref var queue = ref QueueOf(key);
            var next = queue.Head;
            for ((queue.Head, queue.HeldCount) = (None, 0); next != None; next = runs[next].Next)
            {
                for (var sequence = runs[next].First; sequence <= runs[next].Last; sequence++)
                {
                    if (Stays(sequence))
                    {
                        Insert(ref queue, sequence);
                    }
                }
            }

            if (queue is { Started: 0, Unsettled: 0, Head: None })
            {
                _queues.Remove(key);
            }
        }

        gone.Sort();
        return gone;

        bool Stays(ulong sequence)
        {
            if (!isGone(sequence))
            {
                return true;
            }

            gone.Add(sequence);
            return false;
        }
    }

    private ref KeyQueue QueueOf(ulong key)
    {
        ref var queue = ref CollectionsMarshal.GetValueRefOrAddDefault(_queues, key, out var exists);
        queue.Head = exists ? queue.Head : None;
        return ref queue;
    }

    private ref Run RunAt(int index) => ref CollectionsMarshal.AsSpan(_runs)[index];

    private IEnumerable<Run> RunsFrom(int index)
    {
        for (; index != None; index = _runs[index].Next)
        {
            yield return _runs[index];
        }
    }

    /// <summary>Puts a message into its queue: at the end, unless it is a dead letter that is sent again.</summary>
    private void Insert(ref KeyQueue queue, ulong sequence)
    {
        (queue.HeldCount, _heldCount) = (queue.HeldCount + 1, _heldCount + 1);
        var (before, after) = (None, queue.Head);
        if (after != None && _runs[queue.Tail].First < sequence)
        {
            (before, after) = (queue.Tail, None);
        }

        while (after != None && _runs[after].First < sequence)
        {
            (before, after) = (after, _runs[after].Next);
        }

        if (before != None && _runs[before].Last + 1 == sequence && _runs[before].Count < int.MaxValue)
        {
            RunAt(before).Count++;
            return;
        }

        var added = Allocate(new Run { First = sequence, Count = 1, Next = after });
        (before == None ? ref queue.Head : ref RunAt(before).Next) = added;
        queue.Tail = after == None ? added : queue.Tail;
    }

    private int Allocate(in Run run)
    {
        _runCount++;
        if (_free == None)
        {
            _runs.Add(run);
            return _runs.Count - 1;
        }

        var index = _free;
        (_free, _runs[index]) = (_runs[index].Next, run);
        return index;
    }

    private ulong TakeFirst(ref KeyQueue queue)
    {
        (queue.HeldCount, _heldCount) = (queue.HeldCount - 1, _heldCount - 1);
        ref var run = ref RunAt(queue.Head);
        var sequence = run.First++;
        if (--run.Count == 0)
        {
            (queue.Head, run.Next, _free) = (run.Next, _free, queue.Head);
            if (--_runCount == 0 && _runs.Capacity > KeptRuns)
            {
                (_runs, _free) = ([], None);
            }
        }

        return sequence;
    }

    /// <summary>The messages of one key.</summary>
    [StructLayout(LayoutKind.Auto)]
    private struct KeyQueue
    {
        public int Started;
        public int Unsettled;

        /// <summary>The first and the last run of held messages.</summary>
        public int Head;
        public int Tail;
        public ulong HeldCount;

        /// <summary>The message under way.</summary>
        public ulong Blocker;
        public long Since;
    }

    [StructLayout(LayoutKind.Auto)]
    private struct Run
    {
        public ulong First;
        public int Count;
        public int Next;

        public readonly ulong Last => First + (ulong)Count - 1;
    }
}
