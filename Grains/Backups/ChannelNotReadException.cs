namespace Bayou.Grains.Backups;

/// <summary>The cluster answers, but cannot read one channel now. A generation goes on without it.</summary>
public sealed class ChannelNotReadException(string reason) : IOException(reason);
