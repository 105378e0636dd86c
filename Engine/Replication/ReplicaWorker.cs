using System.Collections.Concurrent;
using Bayou.Links;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication.Peers;
using Google.Protobuf;

namespace Bayou.Replication;

/// <summary>
/// Runs the tasks of many replicas one at a time. It runs all queued tasks, then lets each replica that they touched pass its writes to the journal and its
/// messages to its frames, so that work that arrived together is written and sent together. It has no thread of its own, and borrows one while there is work.
/// </summary>
/// <param name="number">The worker's index among the workers of the silo.</param>
/// <param name="scheduler">Lends threads to the worker.</param>
/// <param name="outgoing">Collects messages for other silos.</param>
/// <param name="fail">Stops the process.</param>
/// <param name="mayBlock">Any task may block, so none runs on the caller's thread.</param>
internal sealed class ReplicaWorker(int number, IReplicaScheduler scheduler, OutgoingFrames outgoing, Action<Exception> fail, bool mayBlock = false)
    : IThreadPoolWorkItem
{
    /// <summary>
    /// The most tasks that a caller's thread runs before it leaves the rest to the scheduler. That thread has other work waiting, and without a limit it would
    /// be held for as long as other threads queue more tasks.
    /// </summary>
    private const int TasksPerVisit = 64;

    /// <summary>A round ends after this many long tasks, so that the journal writes their entries while the next ones are prepared.</summary>
    private const int LongTasksPerRound = 4;

    private readonly ConcurrentQueue<WorkerTask> _inbox = new();
    private readonly SortedDictionary<GroupId, Replica> _replicas = [];
    private readonly List<Replica> _touched = [];
    private readonly List<Replica> _awake = [];
    private readonly PriorityQueue<Replica, long> _sleepers = new();
    private readonly Queue<Replica> _unattended = new();
    private readonly EarlyVotes _earlyVotes = new();

    /// <summary>Long proposals, and later ones of their replicas. They get the end of each round, so that short tasks can overtake a flood.</summary>
    private readonly Queue<Proposal> _deferred = new();

    private int _isScheduled;
    private volatile bool _isClosed;

    /// <summary>The thread that runs the tasks of a round whose frames are not sent yet; 0 for none.</summary>
    private int _thread;

    /// <summary>A task that was taken out of the inbox and has not run yet.</summary>
    private WorkerTask? _held;

    /// <summary>Runs after the present round, and says whether the worker is to stop there.</summary>
    private Func<bool>? _stop;

    /// <summary>The worker's index among the workers of the silo; the first worker has the metadata group.</summary>
    public int Number => number;

    /// <summary>Messages from the replicas of this worker to other silos.</summary>
    public OutgoingFrames OutgoingFrames => outgoing;

    /// <summary>Memberships that the groups of this worker share.</summary>
    public MembershipPool Memberships { get; } = new();

    /// <summary>Times at which replicas are to be woken, for tests.</summary>
    internal int WakeCount => _sleepers.Count;

    /// <summary>Queues a task and schedules the worker to run it soon. Any thread.</summary>
    public void Post(WorkerTask task)
    {
        _inbox.Enqueue(task);
        Schedule();
    }

    /// <summary>Queues a task, which runs after the next call of <see cref="Run"/> or <see cref="Schedule"/>. Any thread.</summary>
    public void Enqueue(WorkerTask task) => _inbox.Enqueue(task);

    /// <summary>
    /// Runs queued tasks on this thread, unless the worker is already scheduled. Long runs and tasks that may block are left to the scheduler.
    /// </summary>
    public void Run()
    {
        if (mayBlock)
        {
            Schedule();
        }
        else if (!_inbox.IsEmpty && Interlocked.Exchange(ref _isScheduled, 1) == 0)
        {
            Execute(isVisit: true);
        }
    }

    /// <summary>Schedules the worker to run its queued tasks, unless it is already scheduled or running.</summary>
    public void Schedule()
    {
        if (!_inbox.IsEmpty && Interlocked.Exchange(ref _isScheduled, 1) == 0)
        {
            scheduler.Schedule(this);
        }
    }

    /// <summary>Sends an item to another silo: with the messages of this round if called in one, otherwise in the next. Any thread.</summary>
    public void Send(SiloNumber target, PeerLane lane, FrameItem kind, IMessage content)
    {
        if (_thread == Environment.CurrentManagedThreadId)
        {
            outgoing.Add(target, lane, kind, content);
        }
        else
        {
            Post(new Sending(target, lane, kind, content));
        }
    }

    /// <summary>Calls <paramref name="stops"/> after the next round. If it returns true, no task runs until <see cref="Continue"/>. Any thread.</summary>
    public void StopAfterRound(Func<bool> stops) => Post(new WorkerAction(_ => _stop = stops, mayBlock: true));

    /// <summary>Lets a stopped worker go on. It has counted as scheduled all the time, so no other thread has run it.</summary>
    public void Continue() => scheduler.Schedule(this);

    /// <summary>Has the replicas write and apply nothing more, since their store is about to close. Tasks still run. Any thread.</summary>
    public void Close() => _isClosed = true;

    /// <summary>Completed when everything that was queued before has run. Any thread.</summary>
    public Task PassAsync() => RunAsync(static () => true);

    /// <summary>Runs a function on this worker. Any thread.</summary>
    public Task<T> RunAsync<T>(Func<T> function)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(new WorkerAction(_ => result.SetResult(function())));
        return result.Task;
    }

    /// <summary>The same for a function that changes nothing. Its exception goes to the caller, and does not end the process. Any thread.</summary>
    public Task<T> ReadAsync<T>(Func<T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(new WorkerAction(_ =>
        {
            try
            {
                result.SetResult(read());
            }
            catch (Exception exception)
            {
                result.SetException(exception);
            }
        }));
        return result.Task;
    }

    /// <summary>The replicas of this worker, in order of their groups. This and the following members are for use on the worker only.</summary>
    public IReadOnlyCollection<Replica> Replicas => _replicas.Values;

    /// <summary>The replica of a group, if this silo has one.</summary>
    public Replica? Find(GroupId group) => _replicas.GetValueOrDefault(group);

    /// <summary>Delivers a message to its group. If the group is not here yet, a vote request is kept, since the candidate would not repeat it soon.</summary>
    public void Deliver(GroupId group, in RaftMessage message)
    {
        if (Find(group) is { } replica)
        {
            replica.Step(message);
        }
        else
        {
            _earlyVotes.Keep(group, message);
        }
    }

    /// <summary>Adds a replica, replacing any earlier one of the same group.</summary>
    public void Add(Replica replica)
    {
        _replicas[replica.Group] = replica;
        replica.Begin();
        if (replica.IsDamaged)
        {
            replica.Wake();
        }

        if (replica.MissesLeader)
        {
            // A sole voter campaigns at once. With several voters the election is put off, or all would campaign at the same time.
            if (replica.Membership.Voters.Count == 1)
            {
                replica.Wake().Node.Campaign();
            }
            else
            {
                _unattended.Enqueue(replica);
            }
        }

        if (_earlyVotes.TryTake(replica.Group, out var request))
        {
            replica.Step(request);
        }
    }

    public void Remove(Replica replica)
    {
        replica.Release();
        _awake.Remove(replica);
        while (_sleepers.Remove(replica, out _, out _))
        {
            // Remove every wake-up: the replica's next message may expire in a year, and the queue would keep the replica in memory until then.
        }

        if (Find(replica.Group) == replica)
        {
            _replicas.Remove(replica.Group);
        }
    }

    /// <summary>Marks a replica so that its output is processed at the end of this round.</summary>
    public void Touch(Replica replica)
    {
        if (!replica.IsTouched)
        {
            replica.IsTouched = true;
            _touched.Add(replica);
        }
    }

    /// <summary>Records that a replica woke or went to sleep.</summary>
    public void SetAwake(Replica replica, bool isAwake)
    {
        if (isAwake)
        {
            _awake.Add(replica);
        }
        else
        {
            _awake.Remove(replica);
        }
    }

    /// <summary>
    /// Schedules a wake-up of a sleeping replica at <paramref name="due"/>. An earlier queued wake-up is reused, however often the replica wakes and sleeps, so
    /// that a day's wait does not fill the queue with entries from the hours before.
    /// </summary>
    public void WakeLater(Replica replica, long due)
    {
        replica.WakeAt = due;
        if (replica.NextCall is not { } call || due < call)
        {
            replica.NextCall = due;
            _sleepers.Enqueue(replica, due);
        }
    }

    /// <summary>Queues a group that needs a leader or a membership change, to be attended to in a later tick.</summary>
    public void AttendLater(Replica replica) => _unattended.Enqueue(replica);

    /// <summary>Wakes the sleepers that are due, attends to at most <paramref name="wakes"/> idle groups, and ticks the replicas that are awake.</summary>
    public void Tick(long now, int wakes)
    {
        while (_sleepers.TryPeek(out var sleeper, out var due) && due <= now)
        {
            _sleepers.Dequeue();
            WakeIfDue(sleeper, due, now);
        }

        for (; wakes > 0 && _unattended.TryDequeue(out var unattended); wakes--)
        {
            unattended.Attend();
        }

        foreach (var replica in _awake.ToArray())
        {
            replica.Tick();
        }
    }

    /// <summary>
    /// Handles a dead silo: the groups that it led elect new leaders. Awake groups do so at once. Sleeping groups that need a leader without requests are
    /// queued, since thousands of elections at a time would hold up all of them. The rest elect a leader when they are woken.
    /// </summary>
    public void OnSiloLost(SiloNumber silo)
    {
        foreach (var replica in _replicas.Values.Where(replica => replica.Leader?.Silo == silo))
        {
            replica.LoseLeader();
            if (replica.MissesLeader)
            {
                _unattended.Enqueue(replica);
            }
        }
    }

    /// <summary>A silo has restarted: it leads nothing any more, and messages that were on their way to it are lost.</summary>
    public void OnSiloRestarted(SiloNumber silo)
    {
        foreach (var replica in _awake)
        {
            replica.OnPeerRestarted(silo);
            Touch(replica);
        }

        OnSiloLost(silo);
    }

    /// <summary>
    /// Starts handing over up to <paramref name="limit"/> of the groups that are led here. Returns how many groups led here have other voters.
    /// </summary>
    public int HandOver(int limit)
    {
        var led = _replicas.Values.Where(replica => replica.IsLeading && replica.Membership.Voters.Count > 1).ToList();
        foreach (var replica in led.Take(limit))
        {
            replica.HandOver();
            Touch(replica);
        }

        return led.Count;
    }

    /// <summary>The groups that are led here, longest led first.</summary>
    public IEnumerable<Replica> Led() => _replicas.Values.Where(replica => replica.IsLeading).OrderBy(replica => replica.LeadingSince);

    private void WakeIfDue(Replica sleeper, long call, long now)
    {
        if (sleeper.NextCall == call)
        {
            sleeper.NextCall = null;
        }

        if (sleeper.IsRetired || sleeper.IsAwake || sleeper.WakeAt is not { } due)
        {
            return;
        }

        if (due <= now)
        {
            sleeper.Wake();
        }
        else
        {
            WakeLater(sleeper, due);
        }
    }

    void IThreadPoolWorkItem.Execute() => Execute(isVisit: false);

    private void Execute(bool isVisit)
    {
        try
        {
            var left = isVisit ? TasksPerVisit : int.MaxValue;
            do
            {
                var isDone = RunInbox(isVisit, ref left);
                if (_stop is { } stops)
                {
                    _stop = null;
                    if (stops())
                    {
                        return;
                    }
                }

                if (!isDone)
                {
                    scheduler.Schedule(this);
                    return;
                }

                Volatile.Write(ref _isScheduled, 0);
                Interlocked.MemoryBarrier();
            }
            while (!_inbox.IsEmpty && Interlocked.Exchange(ref _isScheduled, 1) == 0);
        }
        catch (Exception exception)
        {
            // A failed disk, a fault in the metadata or a broken invariant of consensus. A channel's own faults do not get here.
            fail(exception);
        }
    }

    /// <summary>Runs queued tasks, then the output of the touched replicas. False if this thread must leave the remaining tasks to the scheduler.</summary>
    private bool RunInbox(bool isVisit, ref int left)
    {
        _thread = Environment.CurrentManagedThreadId;
        var longTasks = TakeQueued(isVisit, ref left);

        // At least one of them runs in each round, however many long tasks overtake them.
        var allowed = isVisit ? 0 : Math.Max(1, LongTasksPerRound - longTasks);
        while (allowed > 0 && _deferred.TryDequeue(out var proposal))
        {
            proposal.Replica.DeferredCount--;
            allowed -= proposal.MayBlock ? 1 : 0;
            proposal.Run(this);
        }

        // An indexed loop, since a replica may touch another, or itself, while its output is processed.
        for (var i = 0; i < _touched.Count && !_isClosed; i++)
        {
            _touched[i].IsTouched = false;
            _touched[i].ProcessReady();
        }

        _touched.Clear();
        _thread = 0;
        outgoing.Flush();
        return _held is null && left > 0 && _deferred.Count == 0;
    }

    /// <summary>Runs or puts off the tasks of the inbox, up to one that must wait. Returns how many long ones it has run.</summary>
    private int TakeQueued(bool isVisit, ref int left)
    {
        var longTasks = 0;
        for (; left > 0 && longTasks < LongTasksPerRound && (_held is not null || _inbox.TryDequeue(out _held)); left--)
        {
            var task = _held;
            if (task is Proposal proposal && (task.MayBlock || proposal.Replica.DeferredCount > 0))
            {
                _held = null;
                proposal.Replica.DeferredCount++;
                _deferred.Enqueue(proposal);
                continue;
            }

            if ((isVisit && task.MayBlock) || (_deferred.Count > 0 && !task.MayOvertake))
            {
                break;
            }

            _held = null;
            longTasks += task.MayBlock ? 1 : 0;
            task.Run(this);
        }

        return longTasks;
    }
}
