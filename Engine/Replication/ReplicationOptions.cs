namespace Bayou.Replication;

/// <summary>How replicas keep time and what they hold in memory. The defaults suit silos in one data centre.</summary>
public sealed record ReplicationOptions
{
    /// <summary>Replicas of a new channel, if there are enough silos. Default 3; 1, 3 or 5.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>How the tags begin that name the zones of silos, in lower case. Default empty: there are no zones.</summary>
    public string ZoneTag { get; init; } = "";

    /// <summary>The unit of time of consensus. Default 100 ms.</summary>
    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Ticks without a message from a leader after which a group that is awake elects another; drawn from this to twice this. Default 10.</summary>
    public int ElectionTicks { get; init; } = 10;

    /// <summary>Ticks between a leader's heartbeats to the followers of a group that is awake. Default 2.</summary>
    public int HeartbeatTicks { get; init; } = 2;

    /// <summary>A silo that was silent for so long is taken for dead by the groups that it leads. Default 500 ms.</summary>
    public TimeSpan SuspectAfter { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>A silo whose own tick comes so late hands over the groups that it leads, and takes none for <see cref="LatePause"/>. Default 2 s.</summary>
    public TimeSpan LateAfter { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>See <see cref="LateAfter"/>. Default 15 s.</summary>
    public TimeSpan LatePause { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>A silo that the leader of the metadata has not heard for so long loses its grains. Default 7 s.</summary>
    public TimeSpan GiveUpAfter { get; init; } = TimeSpan.FromSeconds(7);

    /// <summary>Time without work after which a group goes to sleep, in periods of <see cref="Tick"/>. Default 50.</summary>
    public int HibernateTicks { get; init; } = 50;

    /// <summary>How long a proposal waits for a leader before its proposer is told that there is none. Default 2 s.</summary>
    public TimeSpan ProposalTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Applied entries that an awake group keeps in memory for followers that are behind, in bytes. Default 1 MiB.</summary>
    public int RetainedLogBytes { get; init; } = 1 << 20;

    /// <summary>Entries of one message to a follower, in bytes; a larger entry goes alone. Default 256 KiB.</summary>
    public int MaxAppendBytes { get; init; } = 256 << 10;

    /// <summary>
    /// Size of a piece of a segment that is fetched with one request, in bytes. Default 64 KiB: arrays of more than 85,000 bytes are freed by full garbage
    /// collections alone, and both silos make one for each piece.
    /// </summary>
    public int ChunkBytes { get; init; } = 64 << 10;

    /// <summary>Pieces that are asked for at a time, by one group. Default 15, which fit the buffer that a link keeps.</summary>
    public int ChunksUnderWay { get; init; } = 15;

    /// <summary>Entries after which the replicas of a group compare their digests. Default 10,000.</summary>
    public int DigestEntries { get; init; } = 10_000;

    /// <summary>Time after which replicas compare their digests, for groups with fewer entries. Default one minute.</summary>
    public TimeSpan DigestInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Bytes a second that compaction and indexing may read and write. Default 64 MiB.</summary>
    public long CompactionRate { get; init; } = 64 << 20;

    /// <summary>Whether streams that did not ask for compression get it where it pays. Default true.</summary>
    public bool CompressesStreams { get; init; } = true;

    /// <summary>Whether even the streams that ask for speed are synced before they acknowledge. Default false.</summary>
    public bool SyncsAlways { get; init; }

    /// <summary>Sleeping groups that one worker wakes in one tick when the silo that led them is lost. Default 50.</summary>
    public int WakesPerTick { get; init; } = 50;

    /// <summary>Time between checks whether this silo leads more than its share of the channels. Default 1 s.</summary>
    public TimeSpan LeaderRound { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Channels that a silo gives up at a time because it leads more than its share; a twentieth of the surplus, if that is more. Default 4.</summary>
    public int LeaderMoves { get; init; } = 4;

    /// <summary>
    /// How long a channel stays with a new leader before it may be moved, and how long a newly started silo waits before it is given channels. Default 5 s.
    /// </summary>
    public TimeSpan LeaderProbation { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The leader's clock may differ from the median of all silos by this much before nothing more expires by age. Default 5 s.</summary>
    public TimeSpan MaxClockDeviation { get; init; } = TimeSpan.FromSeconds(5);
}
