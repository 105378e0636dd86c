namespace Bayou.Workloads.Sites;

/// <summary>The reasons for which the manual lets a server end by itself.</summary>
public enum EndReason
{
    None,

    /// <summary>A write has failed for lack of space.</summary>
    FullDisk,

    /// <summary>The server refuses its configuration at the start.</summary>
    WrongSettings,

    /// <summary>The server has been removed from its cluster, and stops in good order.</summary>
    Removal,
}
