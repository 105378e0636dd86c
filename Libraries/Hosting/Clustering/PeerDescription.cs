using System.Net;
using System.Text.Json;
using Bayou.Gateway.Peers.Routes;
using Bayou.Links;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Keys in the descriptions that servers send over their routes. Later versions may add keys, and other servers may use the same keys for something else.
/// </summary>
internal static class PeerDescription
{
    /// <summary>The streaming cluster's id.</summary>
    public const string ClusterKey = "cluster";

    /// <summary>The name by which a server's peers know it; a server that is no part of a cluster has none.</summary>
    public const string NodeKey = "node";

    /// <summary>The server's name if the routes form the cluster. Released servers must not take such a server for a peer, so the key differs.</summary>
    public const string MemberKey = "member";

    /// <summary>Orleans' names for the silo among silos and among gateways, each an address with a port.</summary>
    public const string SiloKey = "silo";

    /// <inheritdoc cref="SiloKey"/>
    public const string GatewayKey = "gateway";

    /// <summary>The kinds of calls that the server takes on the port of its routes: a bit for each <see cref="PortUse"/>.</summary>
    public const string SharesKey = "shares";

    /// <summary>
    /// The kinds of calls that the server takes on ports of their own, with the ticket. They are named under <see cref="SharesKey"/> too, for servers that show
    /// a ticket on the route port only. A gateway has the key, with 0, to say that it knows tickets.
    /// </summary>
    public const string LocksKey = "locks";

    /// <summary>Port on which the silo takes links of its peers.</summary>
    public const string LinkKey = "link";

    /// <summary>Whether the silo answers gateways over links, too.</summary>
    public const string AnswersKey = "answers";

    /// <summary>Port on which the silo takes calls of gateways that are processes of their own.</summary>
    public const string GatewayPortKey = "gateways";

    /// <summary>Key for the role of a server that is not a peer of the cluster.</summary>
    public const string RoleKey = "role";

    /// <summary>A gateway that is a process of its own.</summary>
    public const string GatewayRole = "gateway";

    /// <summary>Key for the state of a server that waits for the takeover of nats-server's files. It has no store yet, and is no peer.</summary>
    public const string TakeoverKey = "takeover";

    /// <summary>Whether the server's cluster has taken over those files.</summary>
    public const string TakenOverKey = "taken_over";

    /// <summary>Fingerprints of the server's encryption key and of its previous one; empty for none.</summary>
    public const string EncryptionKey = "encryption";

    /// <inheritdoc cref="EncryptionKey"/>
    public const string PreviousKey = "previous_encryption";

    /// <summary>The id of the cluster that the server belongs to; all zeros until it has one.</summary>
    public const string FormedKey = "formed";

    /// <summary>Whether the server knows of no stream or channel in that cluster.</summary>
    public const string EmptyKey = "empty";

    /// <summary>The address at which a server takes one kind of call; null if it announces none, or has not sent its ticket or its proof yet.</summary>
    public static LinkAddress? AddressOf(RoutePeer peer, JsonElement description, PortUse use)
    {
        var ticket = Guid.Empty;
        var isShared = Names(SharesKey);
        if (peer.OwesProof || (isShared && !Guid.TryParse(TextOf(description, RouteMesh.TicketKey), out ticket)))
        {
            return null;
        }

        if (isShared && !Names(LocksKey))
        {
            return peer.RoutePort is { } shared ? new(shared, ticket) : null;
        }

        var port = use switch
        {
            PortUse.Link => PortOf(description, LinkKey),
            PortUse.Gateway => PortOf(description, GatewayPortKey),
            _ => EndPointOf(description, SiloKey)?.Port,
        };
        return port is null || peer.Address is null ? null : new(new IPEndPoint(peer.Address, port.Value), ticket);

        bool Names(string key) => (NumberOf(description, key) & (1L << (int)use)) != 0;
    }

    /// <summary>
    /// Whether a server or gateway is of a release that knows no tickets. Gateways of all releases describe themselves alike, but tickets came together with
    /// the features of nats-server 2.14.
    /// </summary>
    public static bool LacksTickets(RoutePeer peer, JsonElement description) => TextOf(description, RoleKey) == GatewayRole
        ? Find(description, LocksKey, JsonValueKind.Number) is null && peer.NatsVersion < new Version(2, 14)
        : TextOf(description, NodeKey) is not null && Find(description, SharesKey, JsonValueKind.Number) is null;

    /// <summary>An address with a port; null if there is none.</summary>
    public static IPEndPoint? EndPointOf(JsonElement description, string key) =>
        IPEndPoint.TryParse(TextOf(description, key) ?? "", out var found) ? found : null;

    /// <summary>A text; null if there is none.</summary>
    public static string? TextOf(JsonElement description, string key) => Find(description, key, JsonValueKind.String)?.GetString();

    /// <summary>A port that can be connected to; null if there is none.</summary>
    public static int? PortOf(JsonElement description, string key) =>
        Find(description, key, JsonValueKind.Number) is { } value && value.TryGetInt32(out var port) && port is > 0 and <= IPEndPoint.MaxPort ? port : null;

    /// <summary>A whole number; 0 if there is none.</summary>
    public static long NumberOf(JsonElement description, string key) =>
        Find(description, key, JsonValueKind.Number) is { } value && value.TryGetInt64(out var number) ? number : 0;

    /// <summary>A value of a kind; null if there is none.</summary>
    public static JsonElement? Find(JsonElement description, string key, JsonValueKind kind) =>
        description.ValueKind == JsonValueKind.Object && description.TryGetProperty(key, out var value) && value.ValueKind == kind ? value : null;
}
