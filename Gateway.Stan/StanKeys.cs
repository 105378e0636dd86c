using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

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
