namespace Bayou.Grains.Interfaces.Streams;

/// <summary>
/// Where a stream is in its life in this cluster. The phase is not stored: <see cref="StreamSettings.Phase"/> computes it. A mirror or a sealed stream can be
/// in any phase, since those are settings of its owner.
/// </summary>
public enum StreamPhase
{
    /// <summary>The normal state.</summary>
    Open,

    /// <summary>A backup is being restored into the stream, or such a restore was cut off.</summary>
    Restoring,

    /// <summary>The stream follows its namesake on the server that this one is to replace.</summary>
    Migrating,

    /// <summary>The stream is the copy of one that moves here from another cluster, where clients still use it.</summary>
    Arriving,

    /// <summary>Another cluster copies the stream to take it over, while clients work as usual.</summary>
    Leaving,

    /// <summary>The stream stands still while the other cluster takes the rest. Its clients wait.</summary>
    Held,

    /// <summary>The other cluster has opened the stream, and this copy is about to be deleted.</summary>
    Left,
}

/// <summary>Things that are done with a stream, and that some phases forbid. Every phase allows a deletion.</summary>
[Flags]
public enum StreamUse
{
    None = 0,

    /// <summary>Clients find the stream in this cluster.</summary>
    Find = 1,

    /// <summary>Consumers without a lasting position, mirrors and sources read it.</summary>
    Read = 2,

    /// <summary>New messages enter: publishes of any protocol, dead letters, letters that are sent again, and what its own mirror or sources bring.</summary>
    Store = 4,

    /// <summary>Clients and operators update it, remove messages, and create consumers with a lasting position.</summary>
    Change = 8,

    /// <summary>Limits, retention, TTLs and schedules act on it, as far as its settings have them.</summary>
    Expire = 16,

    /// <summary>A backup counts it as complete.</summary>
    BackUp = 32,

    /// <summary>A move to another cluster may begin.</summary>
    MoveAway = 64,

    /// <summary>Messages from elsewhere are put in under their original sequences.</summary>
    Load = 128,
}

/// <summary>The table of what each <see cref="StreamPhase"/> allows.</summary>
public static class StreamPhases
{
    private const StreamUse Usual = StreamUse.Find | StreamUse.Read | StreamUse.Store | StreamUse.Change | StreamUse.Expire | StreamUse.BackUp;

    public static bool Allows(this StreamPhase phase, StreamUse use) => (UsesOf(phase) & use) == use;

    /// <summary>Completes the sentence "The stream is …", to say why something is refused.</summary>
    public static string Describe(this StreamPhase phase) => phase switch
    {
        StreamPhase.Open => "open",
        StreamPhase.Restoring => "being restored",
        StreamPhase.Migrating or StreamPhase.Arriving => "still being filled",
        StreamPhase.Leaving => "being copied to another cluster",
        _ => "being handed over to another cluster",
    };

    private static StreamUse UsesOf(StreamPhase phase) => phase switch
    {
        StreamPhase.Open => Usual | StreamUse.MoveAway,

        // Half a backup would look like an earlier state of the stream, so it is not read.
        StreamPhase.Restoring => StreamUse.Find | StreamUse.Expire | StreamUse.Load,
        StreamPhase.Migrating => StreamUse.Find | StreamUse.Read | StreamUse.Expire | StreamUse.BackUp | StreamUse.Load,
        StreamPhase.Arriving => StreamUse.Read | StreamUse.Expire | StreamUse.Load,
        StreamPhase.Leaving => Usual,

        // Requests for a change are not refused: they wait for the end of the handover, and an update may cancel it.
        StreamPhase.Held => Usual & ~(StreamUse.Store | StreamUse.Expire),
        _ => StreamUse.Read,
    };
}
