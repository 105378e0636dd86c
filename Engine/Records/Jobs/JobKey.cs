namespace Bayou.Records.Jobs;

/// <summary>Names a job on one server.</summary>
/// <param name="Kind">The kind of work.</param>
/// <param name="Stream">The stream or channel that the job works for, with its account. A job for all of them has the name <see cref="All"/>.</param>
/// <param name="Place">Tells apart the jobs of one kind and stream, such as its sources.</param>
public readonly record struct JobKey(JobKind Kind, string Stream, int Place = 0)
{
    /// <summary>No stream or channel can have this name.</summary>
    public const string All = "*";
}

/// <summary>The kinds of background work that operators see.</summary>
public enum JobKind
{
    /// <summary>Copies the origin of a mirror.</summary>
    Mirror,

    /// <summary>Copies one source of a stream.</summary>
    Source,

    /// <summary>Moves a stream from or to another cluster.</summary>
    Move,

    /// <summary>Copies streams from a running nats-server.</summary>
    StreamMigration,

    /// <summary>Copies channels from a running server of NATS Streaming.</summary>
    ChannelMigration,

    /// <summary>Forwards the outbox of a leaf to its hub.</summary>
    Outbox,

    /// <summary>Gives more replicas to a stream that the server has made for itself.</summary>
    Growth,
}
