namespace Bayou.Workloads.Stages;

/// <summary>Faults that not every stage can cause. All can stop, kill and pause a server, and replace its disk.</summary>
public enum StageFault
{
    PowerCut,
    FullDisk,
    ClockJump,

    /// <summary>Cuts, resets and delays between machines, and faults of grain calls.</summary>
    Network,

    /// <summary>Stores in a database, and its outages.</summary>
    Database,
}
