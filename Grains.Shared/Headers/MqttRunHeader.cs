using System.Globalization;
using System.Text.Unicode;

namespace Bayou.Grains.Shared.Headers;

/// <summary>
/// The <see cref="Records.RunMark"/> in the log of MQTT. It is a header there, since a leaf publishes to the log at its hub as any client does.
/// </summary>
public static class MqttRunHeader
{
    public const string Start = "Nmqtt-Run:";

    /// <summary>The bytes by which <see cref="Add"/> makes a block longer.</summary>
    public const int Bytes = 28;

    private static ReadOnlySpan<byte> Name => "Nmqtt-Run"u8;

    /// <summary>Copies a block that has at least one header, with this one behind the others.</summary>
    public static ReadOnlySpan<byte> Add(ReadOnlySpan<byte> headers, long run, Span<byte> buffer)
    {
        var lines = HeaderBlock.LinesOf(headers);
        lines.CopyTo(buffer);
        Utf8.TryWrite(buffer[lines.Length..], CultureInfo.InvariantCulture, $"{Start}{run:x16}\r\n\r\n", out var addedBytes);
        return buffer[..(lines.Length + addedBytes)];
    }

    /// <summary>As <see cref="Add"/>, for a block that may have this header already.</summary>
    public static ReadOnlySpan<byte> Replace(ReadOnlySpan<byte> headers, long run)
    {
        var others = HeaderBlock.Rewrite(headers, "", Start);
        return Add(others, run, new byte[others.Length + Bytes]);
    }

    /// <summary>Whether the end of a block is this header and no other.</summary>
    public static bool IsAllOf(ReadOnlySpan<byte> end) => end.IndexOf((byte)'\r') == Bytes - 2 && end.Length == Bytes + 2 && end.StartsWith("Nmqtt-Run:"u8);

    /// <summary>The run of a message; null for none.</summary>
    public static long? Read(ReadOnlySpan<byte> headers) =>
        long.TryParse(HeaderBlock.Find(headers, Name), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var run) ? run : null;
}
