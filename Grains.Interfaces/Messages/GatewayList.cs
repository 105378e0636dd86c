using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>The gateways that the registry knows.</summary>
/// <param name="Gateways">The gateways; each of them can reach any client.</param>
/// <param name="CompleteIn">
/// Zero if every gateway that may hold a lease is listed. Else the registry restarted a moment ago, and leases given before the restart run out within this
/// time.
/// </param>
[GenerateSerializer, Immutable, Alias("Bayou.GatewayList")]
public sealed record GatewayList([property: Id(0)] IReadOnlyList<IGatewayObserver> Gateways, [property: Id(1)] TimeSpan CompleteIn)
{
    /// <summary>The troubles of gateway processes, as of their last renewals; null from a server before 0.5.0.</summary>
    [Id(2)] public GatewayTroubles[]? Troubles { get; init; }
}
