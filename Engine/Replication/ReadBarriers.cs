using Bayou.Raft;

namespace Bayou.Replication;

/// <summary>
/// The linearizable reads that wait at one replica, leader or follower. A read index request may get lost on its way to the leader, so it is repeated until it
/// is answered or times out.
/// </summary>
internal sealed class ReadBarriers(ReplicaServices services)
{
    private const int TicksBetweenQuestions = 3;

    private readonly SortedDictionary<ulong, ReadBarrier> _waiting = [];

    /// <summary>Starts at a random number, so that an answer to a request of an earlier start matches no request of this start.</summary>
    /// <remarks>The upper half of the numbers belongs to <see cref="LeaderLease"/>.</remarks>
    private ulong _lastNumber = (ulong)services.Random.NextInt64() / 2;
    private int _ticks;

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(ReadBarrier barrier, RaftNode node)
    {
        barrier.AskedAt = services.Now;
        _waiting.Add(++_lastNumber, barrier);
        node.ReadIndex(_lastNumber);
    }

    /// <summary>Records the commit index that the leader confirmed for a read. Returns when it was asked; null if it does not wait here.</summary>
    public long? OnConfirmed(in ReadState read)
    {
        if (!_waiting.TryGetValue(read.Context, out var barrier))
        {
            return null;
        }

        barrier.Index = Math.Max(1, read.Index);
        return barrier.AskedAt;
    }

    /// <summary>Releases the confirmed reads whose index is at most <paramref name="applied"/>.</summary>
    public void Release(ulong applied)
    {
        // This runs several times for each write, and mostly nothing waits.
        if (!IsEmpty)
        {
            ReleaseConfirmed(applied);
        }
    }

    /// <summary>Fails the reads whose deadline has passed.</summary>
    public void Expire()
    {
        var latest = services.Now - services.Options.ProposalTimeout.Ticks;
        foreach (var (number, barrier) in _waiting.Where(pair => pair.Value.AskedAt <= latest).ToList())
        {
            _waiting.Remove(number);
            barrier.Fail(ProposalQueue.NoQuorum());
        }
    }

    public void Tick(RaftNode node)
    {
        if (++_ticks % TicksBetweenQuestions == 0)
        {
            AskAgain(node);
        }
    }

    /// <summary>Repeats the requests of unconfirmed reads, for example because there is a new leader.</summary>
    public void AskAgain(RaftNode node)
    {
        foreach (var (number, barrier) in _waiting)
        {
            if (barrier.Index == 0)
            {
                node.ReadIndex(number);
            }
        }
    }

    public void Abandon()
    {
        foreach (var barrier in _waiting.Values)
        {
            barrier.Fail(ProposalQueue.NoQuorum());
        }

        _waiting.Clear();
    }

    private void ReleaseConfirmed(ulong applied)
    {
        foreach (var (number, barrier) in _waiting.Where(pair => pair.Value.Index is > 0 and var index && index <= applied).ToList())
        {
            _waiting.Remove(number);
            barrier.Pass();
        }
    }
}

/// <summary>Waits until this replica has applied everything that was committed anywhere before the read began.</summary>
internal sealed class ReadBarrier(Replica replica) : ReplicaTask(replica)
{
    private readonly TaskCompletionSource _passed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Passed => _passed.Task;

    /// <summary>When its replica took the read.</summary>
    public long AskedAt { get; set; }

    /// <summary>Whether a leader is to go on renewing the lease that it gets by this read.</summary>
    public bool KeepsLease { get; init; }

    /// <summary>The index that must be applied; 0 until a leader has confirmed it.</summary>
    public ulong Index { get; set; }

    public void Pass() => _passed.SetResult();

    public void Fail(ReplicaUnavailableException reason) => _passed.SetException(reason);

    protected override void Run() => Replica.Admit(this);
}
