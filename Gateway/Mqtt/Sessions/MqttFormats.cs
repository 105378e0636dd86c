using System.Text.Json;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Says whether MQTT may store what earlier releases do not understand. A format level counts only the servers that have a store. But gateways read the
/// sessions too, and an older one would take the messages out of the log that a shared subscription waits for. Any thread.
/// </summary>
/// <param name="jetStream">Knows the level; null at a leaf with its streams at the hub, which no earlier release serves.</param>
/// <param name="routes">Null outside a cluster.</param>
internal sealed class MqttFormats(JetStreamGateway? jetStream, RouteMesh? routes)
{
    private bool HasOlderPeer => routes is not null && Array.Exists(routes.Routes, static route => IsOlder(route.Remote?.Bayou));

    /// <summary>Whether all servers know the headers of a fence. An older one would show them to devices as properties of the retained message.</summary>
    public bool AllKnowFences() => jetStream is null || (jetStream.Catalog.IsKnownToAll(FormatLevels.FencedDevices) && !HasOlderPeer);

    /// <summary>Whether the leader of the log takes several subjects in one purge. An older one would purge only the first.</summary>
    public bool AllJoinRemovals() => jetStream?.Catalog.KnownLevel >= FormatLevels.JoinedRemovals;

    /// <summary>Raises the level of stored shared subscriptions and lists of filters; false while a server or gateway is older, or a server is down.</summary>
    public async Task<bool> TryRaiseLevelAsync(string account) => jetStream is null
        || (!HasOlderPeer && await jetStream.Find(account).Streams.Account.RequireLevelAsync(FormatLevels.SharedSubscriptions) is null);

    /// <summary>The ids of the servers and gateways to which this one has a route.</summary>
    public List<string> ListOtherServers() =>
        [.. (routes?.Routes ?? []).Select(static route => route.Remote?.ServerId).OfType<string>().Distinct(StringComparer.Ordinal)];

    private static bool IsOlder(JsonElement? description) =>
        description is { ValueKind: JsonValueKind.Object } bayou && bayou.TryGetProperty("version", out var text) && text.ValueKind == JsonValueKind.String
        && ServerIdentity.IsBeforeLevel5(text.GetString());
}
