using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Notes the clients that it should close.</summary>
internal sealed class FakeClientAdministration : IClientAdministration
{
    public Task<AdminResult> CloseAsync(string client, bool dryRun) =>
        Task.FromResult(new AdminResult { Outcome = AdminOutcome.Done, Message = $"{client} goes." });

    public Task<AdminResult> CloseAsync(string serverId, ulong cid, bool dryRun) => CloseAsync($"{cid} of {serverId}", dryRun);

    public Task<ClientCensus> ListAsync(ReaderQuestion? question = null) => Task.FromResult(new ClientCensus([], [], 0));

    public Task<GatewayTroubles[]> ListGatewayTroublesAsync() => Task.FromResult<GatewayTroubles[]>([]);
}
