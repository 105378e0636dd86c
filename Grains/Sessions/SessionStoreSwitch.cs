using System.Buffers.Binary;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Notices that the sessions have been kept elsewhere since this store of them was last used. Those in it have lost their subscriptions meanwhile, and only
/// their end tells their clients. Each server claims its store once: it writes the time there and then into the metadata. So a store that was away has an
/// earlier time than these. A cluster that never had a database writes nothing.
/// </summary>
public sealed partial class SessionStoreSwitch(
    ReplicaHost host, SessionDirectory sessions, SiloDirectory silos, IGrainFactory grains, TimeProvider time,
    [FromKeyedServices(MetadataGrainStorage.SessionProviderName)] IGrainStorage store, ILogger<SessionStoreSwitch> logger)
{
    /// <summary>The key of the row in the metadata, and the name of the state in the store.</summary>
    private const string Name = "store-claim";

    private static readonly GrainId Owner = GrainId.Create("store", "sessions");

    private bool _isOnlyStore;
    private bool _hasClaimed;
    private bool _hasWaited;

    /// <summary>A server that runs but is no member here may keep its sessions elsewhere, and still serve their clients.</summary>
    public bool AllShareSessions => host.Services.Peers.Current is var peers && peers.Silos.Keys.All(
        silo => silo == peers.Own || !host.Services.Liveness.IsAlive(silo) || (peers.NameOf(silo) is { } name && silos.Find(name) is not null));

    /// <summary>Ends the sessions from before a switch. Each server does this before it serves, so all of them are old until the store has caught up.</summary>
    /// <exception cref="TimeoutException">Other servers keep their sessions elsewhere. The caller tries again.</exception>
    public async Task EndEarlierSessionsAsync()
    {
        var (_, claim) = await ReadMetadataAsync();
        _isOnlyStore = claim == 0 && !sessions.AreInDatabase;
        if (claim > 0 && (await ReadStoreAsync()).State < claim)
        {
            // A faster server may have caught up and opened some of these, so the store is read again after them.
            var earlier = await sessions.ListAsync();
            if (earlier.Count > 0 && (await ReadStoreAsync()).State < claim)
            {
                RequireNoOtherStore(earlier.Count);
                await grains.CloseSessionsAsync(earlier);
                LogEnded(earlier.Count);
            }

            await RaiseStoreAsync(claim);
        }

        await TryClaimAsync();
    }

    /// <summary>
    /// Makes this the store in use, and returns true, if all running servers have it. So one server with a wrong setting does not cost the others their
    /// sessions. A later call puts back a claim that the database has lost in a failover.
    /// </summary>
    public async Task<bool> TryClaimAsync()
    {
        while (!_isOnlyStore)
        {
            // The read comes first, since it waits for a quorum. A server that hears no other would find that all share its sessions.
            var (version, claim) = await ReadMetadataAsync();
            if (claim == 0 && !sessions.AreInDatabase)
            {
                break;
            }

            if (!AllShareSessions)
            {
                return false;
            }

            claim = _hasClaimed ? claim : Math.Max(claim + 1, time.GetUtcNow().ToUnixTimeMilliseconds());
            await RaiseStoreAsync(claim);
            _hasClaimed = _hasClaimed || await TryWriteMetadataAsync(version, claim);
            if (_hasClaimed)
            {
                break;
            }
        }

        return true;
    }

    /// <summary>
    /// This store may be an old copy of the one that the other servers use, with its members, and to close its sessions would cut off their clients. A server
    /// that serves from this store has let it catch up before.
    /// </summary>
    private void RequireNoOtherStore(int count)
    {
        if (!AllShareSessions || host.Services.Loads.HasAny)
        {
            LogWaiting(_hasWaited ? LogLevel.Debug : LogLevel.Warning, count);
            _hasWaited = true;
            throw new TimeoutException("Other servers keep their sessions elsewhere.");
        }
    }

    private async Task<(ulong Version, long Claim)> ReadMetadataAsync() =>
        await host.Metadata.ReadRowAsync(Name) is { } row ? (row.Version, BinaryPrimitives.ReadInt64LittleEndian(row.Value.Span)) : default;

    /// <summary>False if another server has claimed a store meanwhile.</summary>
    private async Task<bool> TryWriteMetadataAsync(ulong version, long claim)
    {
        var value = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, claim);
        return !(await host.Metadata.PutRowAsync(Name, version, value)).IsConflict;
    }

    private async Task<GrainState<long>> ReadStoreAsync()
    {
        var stored = new GrainState<long>();
        await store.ReadStateAsync(Name, Owner, stored);
        return stored;
    }

    private async Task RaiseStoreAsync(long claim)
    {
        while (await ReadStoreAsync() is var stored && stored.State < claim)
        {
            try
            {
                stored.State = claim;
                await store.WriteStateAsync(Name, Owner, stored);
                return;
            }
            catch (InconsistentStateException)
            {
                // Another server has written it meanwhile.
            }
        }
    }

    [LoggerMessage(2117, LogLevel.Warning, "Closed {Count} client sessions from before the setting metadata or its database was changed")]
    private partial void LogEnded(int count);

    [LoggerMessage(EventId = 2118, Message = "Waiting until all running servers have this one's setting metadata and database, to close {Count} old sessions")]
    private partial void LogWaiting(LogLevel level, int count);
}
