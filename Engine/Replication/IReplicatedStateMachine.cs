namespace Bayou.Replication;

/// <summary>State machine to which a replica applies its group's committed entries. Called by the group's worker only.</summary>
internal interface IReplicatedStateMachine
{
    /// <summary>
    /// Applies one command and returns what its proposer is told. If it throws, the command counts as not applied, and the saved state must be able to take it
    /// again. For a fault after that state has changed, the machine calls <see cref="Replica.Stop"/> and returns.
    /// </summary>
    object? Apply(ulong index, ReadOnlyMemory<byte> command);

    /// <summary>The group has background work that must go on without client requests, so it must not be left without a leader.</summary>
    bool NeedsLeader { get; }

    /// <summary>As the leader: the machine is preparing something, such as reading a stream, that it would have to start over if the group slept.</summary>
    bool IsGettingReady => false;

    /// <summary>Whether applying a command may seal a segment that is not full, which moves the frames of the batches after it.</summary>
    bool MaySeal(ReadOnlySpan<byte> command) => false;

    /// <summary>A run of committed entries has been applied: notify the readers that wait for changes.</summary>
    void OnApplied();

    /// <summary>This replica leads in <paramref name="term"/>, and everything committed before is applied.</summary>
    void OnLeading(ulong term);

    /// <summary>This replica no longer leads: commands that were prepared but not applied no longer count.</summary>
    void OnFollowing();

    /// <summary>Called on the leader with every tick, to propose the commands that are due.</summary>
    void OnTick();

    /// <summary>As the leader: how long the group may sleep before <see cref="OnTick"/> has something to do; null for ever.</summary>
    TimeSpan? UntilDue();

    /// <summary>The whole state, for a checkpoint or a snapshot; the same bytes on every replica that stands at the same entry.</summary>
    byte[] Save();

    /// <summary>Sets room aside for the messages of a state that another replica has saved. False if there is none, so that they are not fetched.</summary>
    bool TryReserve(ReadOnlyMemory<byte> state) => true;

    /// <summary>Replaces the whole state by what <see cref="Save"/> gave on another replica.</summary>
    void Restore(ReadOnlyMemory<byte> state);
}
