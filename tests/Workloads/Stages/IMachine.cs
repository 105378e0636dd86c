namespace Bayou.Workloads.Stages;

/// <summary>A machine with a disk, on which at most one server runs at a time.</summary>
public interface IMachine
{
    string Name { get; }

    /// <summary>IP address at which its server listens.</summary>
    string Address { get; }

    /// <summary>Name by which other servers call it.</summary>
    string Host { get; }

    /// <summary>Directory for <c>store_dir</c>.</summary>
    string StoreDirectory { get; }

    /// <summary>A database for its store, where the stage offers <see cref="StageFault.Database"/>.</summary>
    IDatabase Database { get; }

    /// <summary>Text of its configuration file, which a start, a reload and <see cref="RunHereAsync"/> read.</summary>
    string Configuration { get; set; }

    /// <summary>Whether a server has been started and has not ended, paused or not.</summary>
    bool IsRunning { get; }

    /// <summary>Called with each line that the server logs, in the form of its text log: <c>[WRN] Slow consumer</c>.</summary>
    Action<string>? Logged { get; set; }

    /// <summary>Called with the reason when the server ends although it was neither stopped nor killed, or crashes while it stops.</summary>
    Action<string>? Died { get; set; }

    /// <summary>Number of a port, for the configuration file. It stays the same through all starts.</summary>
    int NumberOf(Port port);

    /// <summary>Starts <c>bayou -c file</c>, and does not wait until it serves. Does nothing while a server runs.</summary>
    void Start();

    /// <summary>SIGTERM; completes when the server has ended.</summary>
    Task StopAsync();

    /// <summary>SIGKILL; completes when the server has ended.</summary>
    Task KillAsync();

    /// <summary>Ends the server without a word to its connections, and loses what the disk has not synced.</summary>
    Task CutPowerAsync();

    /// <summary>SIGSTOP, or SIGCONT.</summary>
    void SetPaused(bool isPaused);

    /// <summary>SIGHUP. The log says what has come of it.</summary>
    void Reload();

    /// <summary>Empties the store's directory. No server may run.</summary>
    void ReplaceDisk();

    /// <summary>Lets other programs take all free space of the disk, or give it back.</summary>
    void SetDiskFull(bool isFull);

    /// <summary>Sets the time of day forward, or back.</summary>
    void JumpClock(TimeSpan by);

    /// <summary>Measures its server; null if none runs, or if it is simulated.</summary>
    Footprint? ReadFootprint();

    /// <summary>Runs <c>bayou arguments -c file</c> on this machine, for a command that works on the store, such as <c>restore</c>.</summary>
    Task<CommandResult> RunHereAsync(IReadOnlyList<string> arguments, CancellationToken kill);
}
