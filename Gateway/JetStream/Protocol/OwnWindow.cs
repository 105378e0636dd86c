using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Whether a stream's duplicate window applies to the messages of its sources. Earlier versions never dropped such a message, and gave streams a default window
/// that their owners did not ask for and that clients send back with each edit. So a window of the default length counts only if this version has set it. The
/// stored configuration says that in a last field, which earlier versions pass over and no client sees.
/// </summary>
internal static class OwnWindow
{
    private static ReadOnlySpan<byte> Yes => ",\"own_window\":true}"u8;

    private static ReadOnlySpan<byte> No => ",\"own_window\":false}"u8;

    public static bool IsOf(StreamSettings stream, JetStreamLimits limits) =>
        stream.DuplicateWindow > TimeSpan.Zero && (Read(stream) ?? !MayBeDefault(stream, limits));

    /// <summary>Reads the field; null if the configuration has none.</summary>
    public static bool? Read(StreamSettings stream) => stream.Config.AsSpan().EndsWith(Yes) ? true : stream.Config.AsSpan().EndsWith(No) ? false : null;

    /// <summary>Adds the field to a configuration that has just been written.</summary>
    public static StreamSettings Write(StreamSettings stream, bool? isOwn) => stream.DuplicateWindow > TimeSpan.Zero && isOwn is { } value
        ? stream with { Config = [.. stream.Config.AsSpan(..^1), .. value ? Yes : No] }
        : stream;

    /// <summary>Adds the field after an update. An update that changes the window makes it the owner's own.</summary>
    public static StreamSettings Update(StreamSettings former, StreamSettings changed, JetStreamLimits limits) =>
        Write(changed, changed.DuplicateWindow != former.DuplicateWindow || IsOf(former, limits));

    /// <summary>The default was two minutes, or the stream's age limit or the server's longest window where those are shorter.</summary>
    private static bool MayBeDefault(StreamSettings stream, JetStreamLimits limits) => stream.DuplicateWindow is var window
        && (window == TimeSpan.FromMinutes(2) || (window < TimeSpan.FromMinutes(2) && (window == stream.MaxAge || window == limits.DuplicateWindow)));
}
