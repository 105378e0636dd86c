using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>
/// Decides which server of a leaf cluster does what for a hub, from the <see cref="RouteInfo.Hubs"/> that all announce. All servers come to the same result.
/// </summary>
/// <remarks>
/// Two hubs with different names may be regions of one super-cluster, which pass a leaf's messages to each other and forget where they came from. If one server
/// relayed to the first and another from the second, each message would go round for ever. So hubs count as separate only while one server is connected to
/// both: a loop through that server is found by its mark.
/// </remarks>
/// <param name="own">This server.</param>
/// <param name="others">The other servers of its cluster.</param>
internal sealed class HubTurns(ServerHubs own, IReadOnlyList<ServerHubs> others)
{
    private const int HashBytes = 8;

    /// <summary>Stands before the account in the key of a <c>forward</c>, so that this is no key of a hub.</summary>
    private const char ForwardMark = '>';

    /// <summary>The key of a connection's hub. Its first word is the account.</summary>
    public static string KeyOf(LeafTerms hub) => $"{hub.Account.Name} {Convert.ToBase64String(hub.Origin)} {hub.RemoteAccount}";

    /// <summary>The key of a remote, which is the same at all servers that list the same addresses. It is one word, and so no key of a hub.</summary>
    public static string KeyOf(LeafRemote remote, LeafTerms hub)
    {
        var addresses = remote.Urls.Select(static url => url.Server.Address).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal);
        return Hash($"{hub.Account.Name} {hub.RemoteAccount} {string.Join(' ', addresses)}");
    }

    /// <summary>A key for each <c>forward</c>, which is the same at all servers that list the same subjects.</summary>
    public static HashSet<string> ForwardKeysOf(IEnumerable<LeafRemote> remotes) => remotes.Where(static remote => remote.Forward is not null)
        .Select(static remote => $"{ForwardMark}{remote.Account} {Hash(string.Join(' ', remote.Forward!.Subjects.Order(StringComparer.Ordinal)))}")
        .ToHashSet(StringComparer.Ordinal);

    /// <summary>Finds a server with a <c>forward</c> in an account whose subjects are not those of one of this server; null if there is none.</summary>
    public ServerHubs? FindOtherForward(string account) => others.FirstOrDefault(other => !other.FindOfAccount($"{ForwardMark}{account} ").All(own.Has));

    /// <summary>Whether this server has the cluster's oldest connection to one of its hubs.</summary>
    public bool Serves(string hub) => !others.Any(other => other.IsBefore(hub, own, hub));

    /// <summary>
    /// Whether this server relays between one of its hubs and another server. A server gets the messages of a super-cluster by one way only. This one must
    /// have the other's <c>forward</c>, or it would send what that has stored in the outbox.
    /// </summary>
    public bool Carries(string hub, ServerHubs server) =>
        !server.FindOfAccount(hub).Any(key => MayBeOne(hub, key))
        && server.FindOfAccount(ForwardMark + hub).All(own.Has)
        && !others.Any(other => other.FindOfAccount(hub).Any(key => other.IsBefore(key, own, hub) && MayBeOne(hub, key)));

    /// <summary>
    /// The server that has been connected longest by a remote, if that has led it to another hub than this one; otherwise null. All servers follow it there,
    /// or what one of them publishes would reach the others twice: by their route, and through both regions.
    /// </summary>
    public ServerHubs? FindPioneerElsewhere(string remote, string hub)
    {
        var first = others.Aggregate(own, (oldest, other) => other.IsBefore(remote, oldest, remote) ? other : oldest);
        return first == own || first.Has(hub) ? null : first;
    }

    private static string Hash(string text) => Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, HashBytes);

    private bool MayBeOne(string hub, string key) => hub == key || !others.Append(own).Any(server => server.Has(hub) && server.Has(key));
}

/// <summary>The hubs and remotes that one server has announced, each with the time when it connected, and its <c>forward</c> keys.</summary>
internal sealed class ServerHubs(string id, string name, IReadOnlyDictionary<string, long>? keys)
{
    private readonly IReadOnlyDictionary<string, long> _since = keys ?? new Dictionary<string, long>(StringComparer.Ordinal);
    private ILookup<string, string>? _byAccount;

    public string Name => name;

    private string Id => id;

    public bool Has(string key) => _since.ContainsKey(key);

    /// <summary>The keys of its hubs in the same account as a given hub.</summary>
    public IEnumerable<string> FindOfAccount(string hub) => (_byAccount ??= _since.Keys.ToLookup(AccountOf, StringComparer.Ordinal))[AccountOf(hub)];

    /// <summary>Whether it has a connection, and that is older than one of another server, or the other lacks that one.</summary>
    public bool IsBefore(string key, ServerHubs other, string otherKey) => _since.TryGetValue(key, out var since)
        && (!other._since.TryGetValue(otherKey, out var otherSince) || (since == otherSince ? string.CompareOrdinal(id, other.Id) < 0 : since < otherSince));

    private static string AccountOf(string key) => key[..(key.IndexOf(' ', StringComparison.Ordinal) + 1)];
}
