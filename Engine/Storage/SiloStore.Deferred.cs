using Bayou.Storage.Disk;

namespace Bayou.Storage;

/// <summary>Handles a store that begins on a <see cref="DeferredDisk"/>.</summary>
public sealed partial class SiloStore
{
    private DeferredDisk? _deferred;
    private string? _deferralReason;

    /// <summary>Whether the store is only in memory so far. Nothing may be promised to a client before <see cref="TryMaterialize"/> has succeeded.</summary>
    public bool IsDeferred => _deferred is { HasMoved: false };

    /// <summary>Moves a store that began in memory to its disk. If that fails, it logs why and stays in memory. Any thread; blocks on the disk.</summary>
    public bool TryMaterialize()
    {
        try
        {
            if (_deferred?.Materialize() == true)
            {
                _space.TryRestoreBallast();
                _space.Look();
            }
        }
        catch (Exception exception) when (RealDisk.IsFailure(exception))
        {
            // Clients keep asking, and the reason seldom changes.
            if (Interlocked.Exchange(ref _deferralReason, exception.Message) != exception.Message)
            {
                _log($"Streaming clients are refused, since the data directory cannot be made: {exception.Message}");
            }
        }

        return !IsDeferred;
    }
}
