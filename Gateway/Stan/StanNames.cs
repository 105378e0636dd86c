using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Stan;

/// <summary>Which names the STAN protocol accepts.</summary>
public static class StanNames
{
    /// <summary>A NATS server closes the connection for a line of more than 4,096 bytes, and with <c>nats_server_url</c> all clients share that one.</summary>
    private const int MaxInboxBytes = 4000;

    private static readonly string[] ServerPrefixes = ["$JS.", "$JSC.", "$SYS.", "$KV.", "$O.", "$OBJ.", "$MQTT.", "$NRG.", "$GR.", "$LDS.", "$BAYOU."];

    private static readonly SearchValues<char> ClientIdCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-");

    private static readonly SearchValues<byte> ForbiddenInChannels = SearchValues.Create("/*>"u8);

    public static bool IsClientId(string name) => name.Length > 0 && !name.AsSpan().ContainsAnyExcept(ClientIdCharacters);

    /// <summary>A literal subject without empty tokens; a space is allowed, a slash is not.</summary>
    public static bool IsChannel(ReadOnlySpan<byte> name) =>
        name.Length is > 0 and <= ushort.MaxValue
        && name[0] != (byte)'.'
        && name[^1] != (byte)'.'
        && name.IndexOf(".."u8) < 0
        && !name.ContainsAny(ForbiddenInChannels);

    /// <summary>
    /// Whether the server can publish to a subject. The check is strict because the subject is written into the protocol unescaped. Some subjects belong to
    /// servers, here or beyond a leaf, which would take a heartbeat for a request.
    /// </summary>
    public static bool IsInbox(string subject) => !Array.Exists(ServerPrefixes, prefix => subject.StartsWith(prefix, StringComparison.Ordinal))
        && Encoding.UTF8.GetBytes(subject) is { Length: <= MaxInboxBytes } bytes && SubjectRules.IsValidLiteral(bytes);

    /// <summary>Whether a name is a valid wildcard pattern for channels.</summary>
    public static bool IsWildcard(string name) =>
        name.AsSpan().ContainsAny('*', '>') && !name.Contains('/', StringComparison.Ordinal) && ChannelPattern.IsValid(name);
}
