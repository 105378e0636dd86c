namespace Bayou.Load.SideBySide;

/// <summary>A program that reads nats-server's configuration.</summary>
/// <param name="Path">Its file, or its name on the path.</param>
/// <param name="AlwaysSyncs">Whether it gets <c>sync_interval: always</c>, with which nats-server syncs before it acknowledges.</param>
public sealed record MeasuredProgram(string Path, bool AlwaysSyncs = false);
