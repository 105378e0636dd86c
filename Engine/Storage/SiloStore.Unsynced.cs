using Bayou.Storage.Unsynced;

namespace Bayou.Storage;

/// <summary>Writes that are acknowledged before they are synced.</summary>
public sealed partial class SiloStore
{
    /// <summary>Most messages of all groups together that a power cut can take.</summary>
    public const int MaxUnsyncedMessages = UnsyncedLog.MaxMessages;

    private readonly UnsyncedLog _unsynced;
    private readonly UnsyncedRemains _remains;

    /// <summary>Whether the machine stopped while writes may have been unsynced. Each start says so until <see cref="ConfirmLosses"/>.</summary>
    public bool MayLackUnsynced { get; }

    /// <summary>
    /// Gives the entries of a write to the system, so that they outlive the process. They become durable before any later write of the group, and at the latest
    /// after <see cref="SyncUnsynced"/>. False if too much is unsynced: then <see cref="Append"/> the write. Only for a group without other replicas, and for
    /// entries of a term that has a durable one.
    /// </summary>
    /// <param name="write">Only its group and its entries count. The caller may use it again at once.</param>
    /// <param name="messages">Most sequences that the entries take.</param>
    public bool TryAppendUnsynced(JournalWrite write, int messages)
    {
        ArgumentNullException.ThrowIfNull(write);
        return !_disk.HasFailed && _unsynced.TryAppend(write, messages);
    }

    /// <summary>Begins to make the unsynced writes durable. The owner calls it several times a second.</summary>
    public void SyncUnsynced() => _unsynced.Sync();

    /// <inheritdoc/>
    public void ConfirmLosses() => _remains.Remove(Queue);
}
