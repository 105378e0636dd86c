namespace Bayou.Grains.Interfaces.Identity;

/// <summary>
/// A channel, a stream or a client by its account and its name there. Written as <c>EAST/orders</c>, and as the name alone where there is no account, so that
/// accounts change no key, row or file of those who do without. No such name has a slash, so the last one ends the account.
/// </summary>
public readonly record struct ChannelKey(string Account, string Name)
{
    /// <summary>The default account, for clients and channels that belong to no other.</summary>
    public const string Global = "$G";

    private const char Separator = '/';

    /// <summary>Beginning of all names of an account.</summary>
    public static string PrefixOf(string account) => account == Global ? string.Empty : account + Separator;

    public static ChannelKey Parse(string key) => key.LastIndexOf(Separator) is >= 0 and var end ? new(key[..end], key[(end + 1)..]) : new(Global, key);

    /// <summary>Whether it can be a name in an account: a client that writes more than one would reach into another's.</summary>
    public static bool IsName(string name) => !name.Contains(Separator, StringComparison.Ordinal);

    /// <summary>Whether a pattern takes in a channel; both are written with their account.</summary>
    public static bool Matches(string pattern, string channel) =>
        (Parse(pattern), Parse(channel)) is var (wanted, key) && wanted.Account == key.Account && ChannelPattern.Matches(wanted.Name, key.Name);

    /// <summary>Another name in the same account.</summary>
    public ChannelKey Beside(string name) => this with { Name = name };

    public override string ToString() => PrefixOf(Account) + Name;
}
