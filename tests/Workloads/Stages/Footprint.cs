namespace Bayou.Workloads.Stages;

/// <summary>Memory, files and sockets of a server's process at one moment.</summary>
public sealed record Footprint
{
    /// <summary>Counts the starts on its machine, so that two readings with the same number are of one process.</summary>
    public int Start { get; init; }

    public TimeSpan Age { get; init; }

    public long ResidentBytes { get; init; }

    /// <summary>The resident memory without the pages of the program, which come and go with the system's cache.</summary>
    public long OwnBytes { get; init; }

    /// <summary>The heap that the last garbage collection has left, by the server's metrics. A machine leaves it 0.</summary>
    public long HeapBytes { get; init; }

    /// <summary>Open descriptors other than sockets and <see cref="StoreFiles"/>. A file that is deleted, or opened a second time, counts here.</summary>
    public long Files { get; init; }

    /// <summary>Files of its store that exist and are open.</summary>
    public long StoreFiles { get; init; }

    /// <summary>Open sockets other than those of <see cref="Clients"/>.</summary>
    public long Sockets { get; init; }

    /// <summary>Connections to it that the clients of the world have open. They gather at the servers that are never killed.</summary>
    public long Clients { get; init; }

    public long StoreBytes { get; init; }
}
