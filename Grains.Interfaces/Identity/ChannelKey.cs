using Bayou.Records;

namespace Bayou.Grains.Interfaces.Identity;

/// <summary>
/// Identifies a channel, a stream or a client by its account and its name in that account. Written as <c>EAST/orders</c>, or as the name alone without an
/// account, so that servers without accounts keep their keys, rows and files unchanged. Names contain no slash, so the last slash ends the account.
/// </summary>
public readonly record struct ChannelKey(string Account, string Name)
{
    /// <summary>The default account, for clients and channels that belong to no other.</summary>
    public const string Global = "$G";

    private const char Separator = '/';

    /// <summary>The prefix of all keys of an account.</summary>
    public static string PrefixOf(string account) => account == Global ? string.Empty : account + Separator;

    public static ChannelKey Parse(string key) => key.LastIndexOf(Separator) is >= 0 and var end ? new(key[..end], key[(end + 1)..]) : new(Global, key);

    /// <summary>Whether the text is a plain name, without a slash. With a slash, a client could reach into another account.</summary>
    public static bool IsName(string name) => !name.Contains(Separator, StringComparison.Ordinal);

    /// <summary>A sentence, with a space before it, that names the keys that a name without its account may stand for; empty if there is no need.</summary>
    public static string Suggest(string name, IEnumerable<string> keys) =>
        keys.Where(key => Parse(key).Name == name).Order(StringComparer.Ordinal).ToList() is [_, ..] meant && !meant.Contains(name)
            ? $" Did you mean {string.Join(" or ", meant.Take(3))}?"
            : "";

    /// <summary>Whether a pattern matches a channel; both include their account.</summary>
    public static bool Matches(string pattern, string channel) =>
        (Parse(pattern), Parse(channel)) is var (wanted, key) && wanted.Account == key.Account && Wildcards.Covers(wanted.Name, key.Name);

    /// <summary>Another name in the same account.</summary>
    public ChannelKey Beside(string name) => this with { Name = name };

    public override string ToString() => PrefixOf(Account) + Name;
}
