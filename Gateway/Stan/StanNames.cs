using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Stan;

/// <summary>Which names the STAN protocol accepts.</summary>
public static class StanNames
{
    private static readonly SearchValues<char> ClientIdCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-");

    private static readonly SearchValues<byte> ForbiddenInChannels = SearchValues.Create("/*>"u8);

    public static bool IsClientId(string name) => name.Length > 0 && !name.AsSpan().ContainsAnyExcept(ClientIdCharacters);

    /// <summary>A literal subject without empty tokens; a space is allowed, a slash is not.</summary>
    public static bool IsChannel(ReadOnlySpan<byte> name) =>
        !name.IsEmpty
        && name[0] != (byte)'.'
        && name[^1] != (byte)'.'
        && name.IndexOf(".."u8) < 0
        && !name.ContainsAny(ForbiddenInChannels);

    /// <summary>Whether the server can publish to a subject. The check is strict because the subject is written into the protocol unescaped.</summary>
    public static bool IsInbox(string subject) => SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes(subject));

    /// <summary>Whether a name is a valid wildcard pattern for channels.</summary>
    public static bool IsWildcard(string name) =>
        name.AsSpan().ContainsAny('*', '>') && !name.Contains('/', StringComparison.Ordinal) && ChannelPattern.IsValid(name);
}
