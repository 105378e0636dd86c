namespace Bayou.Workloads.Backups;

/// <summary>A good backup of one stream, which is either a snapshot or one of <c>bayou backup</c>.</summary>
public sealed record StreamBackup(StreamSnapshot? Snapshot, SavedBackup? Saved)
{
    public TimeSpan BegunAt => Snapshot?.BegunAt ?? Saved!.BegunAt;

    public TimeSpan EndedAt => Snapshot?.EndedAt ?? Saved!.EndedAt;

    /// <summary>For symptoms.</summary>
    public string Kind => Snapshot is null ? "backup" : "snapshot";

    public override string ToString() => $"the {Kind} of {BegunAt.TotalSeconds:F3} to {EndedAt.TotalSeconds:F3} s";
}
