namespace Bayou.Grains.Interfaces;

/// <summary>A cluster as a backup reads it, step by step, so that a caller can leave out what it has already.</summary>
public interface IBackupSource
{
    /// <summary>The channels and streams that match a pattern, in the order in which to save them.</summary>
    Task<ReadOnlyMemory<byte>> ListAsync(string pattern);

    /// <summary>The state of a channel at this moment; empty if the channel is gone.</summary>
    Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group);

    /// <summary>Some batches as they are stored, from the one with <paramref name="first"/> on; empty if none begins up to <paramref name="last"/>.</summary>
    Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last);
}
