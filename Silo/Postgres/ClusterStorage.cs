using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Orleans.Storage;

namespace Bayou.Silo.Postgres;

/// <summary>
/// Prefixes grain keys, to keep the state of one streaming cluster apart from others in the same database. The prefix also stops Orleans' provider from parsing
/// keys as numbers, which would make <c>1</c> and <c>01</c> the same client.
/// </summary>
internal sealed class ClusterStorage(IGrainStorage database, string clusterId, ReplicaHost host) : IGrainStorage
{
    private readonly string _prefix = PrefixOf(clusterId);

    /// <summary>Prefix of the keys of grains.</summary>
    public static string PrefixOf(string clusterId) => $"/{clusterId}/";

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        AskAsync(() => database.ReadStateAsync(stateName, Own(grainId), grainState));

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        if (grainState.State is SessionState session)
        {
            session.Cluster ??= host.Cluster;
        }

        return ChangeAsync(stateName, grainId, grainState, () => database.WriteStateAsync(stateName, Own(grainId), grainState));
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ChangeAsync(stateName, grainId, grainState, () => database.ClearStateAsync(stateName, Own(grainId), grainState));

    /// <summary>A row that was deleted and made again counts its versions from the start, but has a later epoch.</summary>
    private static bool IsOlder<T>(GrainState<T> stored, IGrainState<T> own) =>
        stored is { RecordExists: true, State: SessionState before } && own.State is SessionState now
        && long.TryParse(stored.ETag, CultureInfo.InvariantCulture, out var storedVersion)
        && long.TryParse(own.ETag, CultureInfo.InvariantCulture, out var ownVersion)
        && (before.Epoch, storedVersion).CompareTo((now.Epoch, ownVersion)) < 0;

    private static async Task AskAsync(Func<Task> ask)
    {
        try
        {
            await ask();
        }
        catch (Exception exception) when (exception is DbException or SocketException or TimeoutException)
        {
#pragma warning disable MA0054 // The driver's exception stays here: Orleans does not carry its type to other processes, and would tell them of that instead.
            throw new OrleansException($"The database does not answer: {exception.Message}");
#pragma warning restore MA0054
        }
    }

    /// <summary>
    /// After a failover the database may have an older row of a session, which lacks subscriptions that its client relies on. The grain knows better, so its
    /// change replaces that row. Any other conflict means that another activation has written.
    /// </summary>
    private async Task ChangeAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, Func<Task> change)
    {
        try
        {
            await AskAsync(change);
        }
        catch (InconsistentStateException) when (grainState.State is SessionState)
        {
            var stored = new GrainState<T>(grainState.State);
            await ReadStateAsync(stateName, grainId, stored);
            if (!IsOlder(stored, grainState))
            {
                throw;
            }

            grainState.ETag = stored.ETag;
            await AskAsync(change);
        }
    }

    private GrainId Own(GrainId grain) => GrainId.Create(grain.Type, _prefix + grain.Key);
}
