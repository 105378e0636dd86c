using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Replicas;

namespace Bayou.Grains.Sessions;

/// <summary>Keeps one connID's client id.</summary>
[GrainType("connid")]
public sealed class ConnIdGrain(
    [PersistentState("connid", MetadataGrainStorage.SessionProviderName)] IPersistentState<ConnIdState> state, ReplicaHost host) : Grain, IConnIdGrain
{
    public Task SetAsync(ClientId client)
    {
        state.State.Client = client.Value;
        return state.WriteStateAsync();
    }

    public async Task ClearAsync()
    {
        await state.ClearStateAsync();
        state.State = new ConnIdState();
        DeactivateOnIdle();
    }

    /// <summary>A client gives up when it hears that it is unknown. It may be a successor's, so a server that may have one does not say so.</summary>
    public Task<ClientId?> FindAsync() => Task.FromResult<ClientId?>(
        state.State.Client is { Length: > 0 } client ? new ClientId(client)
        : host.Services.Store.MayBeTakenOver ? throw new LeaderMovedException("The store may have been taken over.")
        : null);
}

/// <summary>The client id behind a connID.</summary>
[GenerateSerializer, Alias("Bayou.ConnIdState")]
public sealed class ConnIdState
{
    [Id(0)] public string Client { get; set; } = string.Empty;
}
