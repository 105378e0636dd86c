using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>Parts of this gateway that serve NATS Streaming's clients of one account.</summary>
/// <param name="Keys">Names that the cluster has for theirs.</param>
/// <param name="Router">Their subjects.</param>
/// <param name="Sessions">Their sessions.</param>
/// <param name="Replies">Sends them answers.</param>
/// <param name="Deliveries">Brings them messages.</param>
/// <param name="Requests">Asks them whether they are there.</param>
internal sealed record StanAccount(
    StanKeys Keys, SubjectRouter Router, SessionCache Sessions, InternalPublishers Replies, StanDeliveries Deliveries, InboxRequests Requests);

/// <summary>Names that the clients of one account use, as the cluster knows them.</summary>
public sealed class StanKeys(string account)
{
    private const char InboxSeparator = ' ';

    public static readonly StanKeys Global = new(ChannelKey.Global);

    /// <summary>Beginning of the names of clients and channels.</summary>
    public string Prefix { get; } = ChannelKey.PrefixOf(account);

    public ClientId Client(string id) => new(Prefix + id);

    public string Channel(string name) => Prefix + name;

    public ConnId Connection(ReadOnlySpan<byte> id) => id.IsEmpty ? ConnId.None : new(Prefix + ConnId.FromBytes(id).Hex);

    /// <summary>The inbox of a client, for grains that have nothing else to reach it by: <c>EAST _INBOX.x</c>, since a subject may have a slash.</summary>
    public string Inbox(string subject) => account == ChannelKey.Global ? subject : $"{account}{InboxSeparator}{subject}";

    /// <summary>Account and subject of an inbox.</summary>
    public static (string Account, string Subject) Read(string inbox) =>
        inbox.IndexOf(InboxSeparator, StringComparison.Ordinal) is > 0 and var end ? (inbox[..end], inbox[(end + 1)..]) : (ChannelKey.Global, inbox);
}
