using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>Restores into a running cluster.</summary>
public interface IRestoreAdministration
{
    /// <summary>Takes the next bytes of the backup of one channel, whose state comes before its messages. Done once the channel is complete.</summary>
    /// <param name="id">Chosen by the caller, and the same for all bytes of this backup.</param>
    /// <param name="offset">Number of the bytes that came before.</param>
    /// <param name="bytes">The bytes.</param>
    Task<AdminResult> AddAsync(string id, long offset, ReadOnlyMemory<byte> bytes);
}
