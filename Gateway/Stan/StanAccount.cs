using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>Parts of this gateway that serve NATS Streaming's clients of one account.</summary>
/// <param name="Keys">Maps the account's names to the cluster's.</param>
/// <param name="Router">The account's subject router.</param>
/// <param name="Sessions">The cache of the clients' sessions.</param>
/// <param name="Replies">Sends answers to the clients.</param>
/// <param name="Deliveries">Delivers messages to the clients.</param>
/// <param name="Requests">Sends heartbeats to the clients.</param>
internal sealed record StanAccount(
    StanKeys Keys, SubjectRouter Router, SessionCache Sessions, InternalPublishers Replies, StanDeliveries Deliveries, InboxRequests Requests)
{
    /// <summary>Leaves out the subjects that the account imports, since their exporter answers them. Null for an account that can import none.</summary>
    public SubjectPredicate? IsOwn { get; init; }
}

/// <summary>Maps the names that one account's clients use to the cluster's names.</summary>
public sealed class StanKeys(string account)
{
    private const char InboxSeparator = ' ';

    public static readonly StanKeys Global = new(ChannelKey.Global);

    /// <summary>Prefix of the account's client ids and channel names.</summary>
    public string Prefix { get; } = ChannelKey.PrefixOf(account);

    public ClientId Client(string id) => new(Prefix + id);

    public string Channel(string name) => Prefix + name;

    public ConnId Connection(ReadOnlySpan<byte> id) => id.IsEmpty ? ConnId.None : new(Prefix + ConnId.FromBytes(id).Hex);

    /// <summary>
    /// A client's inbox with its account, for grains that know nothing else of the client: <c>EAST _INBOX.x</c>. The separator is a space, since a subject may
    /// contain a slash.
    /// </summary>
    public string Inbox(string subject) => account == ChannelKey.Global ? subject : $"{account}{InboxSeparator}{subject}";

    /// <summary>Splits an inbox into account and subject.</summary>
    public static (string Account, string Subject) Read(string inbox) =>
        inbox.IndexOf(InboxSeparator, StringComparison.Ordinal) is > 0 and var end ? (inbox[..end], inbox[(end + 1)..]) : (ChannelKey.Global, inbox);
}
