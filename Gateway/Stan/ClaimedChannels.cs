using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.Stan;

/// <summary>The channels that other servers with this cluster id serve for all clients: every one if there is a group, and else those of partitions.</summary>
public sealed class ClaimedChannels
{
    private const char Separator = '\0';

    private readonly string[] _names;
    private readonly byte[][] _patterns;

    /// <param name="group">Empty for none.</param>
    /// <param name="patterns">The names and patterns of the partitions.</param>
    public ClaimedChannels(string group, IEnumerable<string> patterns)
    {
        Group = group;
        _names = [.. patterns.Where(static pattern => !string.IsNullOrEmpty(pattern)).Distinct().Order(StringComparer.Ordinal)];
        _patterns = Array.ConvertAll(_names, Encoding.UTF8.GetBytes);
    }

    public static ClaimedChannels None { get; } = new("", []);

    /// <summary>The name of the group; empty for none.</summary>
    public string Group { get; }

    public bool IsEmpty => Group.Length == 0 && _names.Length == 0;

    /// <summary>Reads what <see cref="Encode"/> has written.</summary>
    public static ClaimedChannels Decode(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes).Split(Separator) is [var group, .. var patterns] ? new(group, patterns) : None;

    /// <summary>The group and the patterns as text, with a zero between them. The same claims give the same bytes.</summary>
    public byte[] Encode() => Encoding.UTF8.GetBytes(string.Join(Separator, _names.Prepend(Group)));

    public bool Covers(ReadOnlySpan<byte> channel)
    {
        foreach (var pattern in _patterns)
        {
            if (Wildcards.Covers(pattern, channel))
            {
                return true;
            }
        }

        return Group.Length > 0;
    }

    public bool Covers(string channel) => !IsEmpty && Covers(Encoding.UTF8.GetBytes(channel));

    /// <summary>These and others; the same object if the others add nothing.</summary>
    public ClaimedChannels With(ClaimedChannels others) => Group.Length > 0 || (others.Group.Length == 0 && !others._names.Except(_names).Any())
        ? this
        : new(others.Group, _names.Concat(others._names));

    public override string ToString() => Group.Length > 0
        ? $"all channels to group {Group}"
        : $"{string.Join(", ", _names.Take(3))}{(_names.Length > 3 ? $" and {_names.Length - 3} more" : "")} to partitions";
}
