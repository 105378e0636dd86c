namespace Bayou.Workloads.Stages;

/// <summary>
/// Place where a world runs: simulated machines, or processes. On both, all code of a world runs on one thread at a time, so it needs no locks. A stage calls
/// back and completes its tasks there too.
/// </summary>
public interface IStage
{
    TimeProvider Time { get; }

    /// <summary>Whether time is virtual, so that minutes cost little and a seed repeats its run.</summary>
    bool IsSimulated { get; }

    /// <summary>Null if the stage has no TLS.</summary>
    ICertificates? Certificates { get; }

    /// <summary>Whether the stage can cause a fault. To ask for another one throws <see cref="NotSupportedException"/>.</summary>
    bool Offers(StageFault fault);

    /// <summary>Adds a machine with an empty disk. Nothing runs on it yet.</summary>
    IMachine AddMachine(string name);

    /// <summary>Opens a TCP connection from the machine of the clients. Disposing of the stream closes it in good order.</summary>
    /// <exception cref="IOException">Nothing listens there.</exception>
    Task<ClientStream> ConnectAsync(IMachine machine, Port port, CancellationToken cancellation);

    /// <summary>Path of a file or folder that commands may write, such as a backup. It is the same for all commands, and outlives every machine.</summary>
    string PathOf(string name);

    /// <summary>Copies such a file, or a folder with all below it, to a new name. No command may be writing there.</summary>
    void Copy(string name, string copy);

    /// <summary>Runs <c>bayou</c> with these arguments on the operator's machine. <paramref name="kill"/> ends it as SIGKILL would.</summary>
    Task<CommandResult> RunAsync(IReadOnlyList<string> arguments, CancellationToken kill);

    /// <summary>Stops all bytes between two machines without telling either, or lets them flow again.</summary>
    void SetCut(IMachine one, IMachine other, bool isCut);

    /// <summary>Resets the open connections between two machines; bytes under way are lost.</summary>
    void ResetConnections(IMachine one, IMachine other);

    /// <summary>Sets the time that bytes take from one machine to the other, in both directions.</summary>
    void SetDelay(IMachine one, IMachine other, TimeSpan delay);

    /// <summary>Sets the share of the grain calls between processes that are held up or lost.</summary>
    void SetCallFaults(double share);
}
