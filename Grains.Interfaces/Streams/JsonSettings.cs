using System.Runtime.InteropServices;
using System.Text.Json;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>Reads the few fields of a stream's or consumer's configuration that have no parsed form.</summary>
internal static class JsonSettings
{
    /// <summary>Whether a field has a value, which is given as JSON.</summary>
    public static bool Says(byte[] config, ReadOnlySpan<byte> field, ReadOnlySpan<byte> json)
    {
        if (config.AsSpan().IndexOf(json) < 0)
        {
            return false;
        }

        // The same text may stand in the metadata.
        using var parsed = JsonDocument.Parse(config);
        return parsed.RootElement.TryGetProperty(field, out var value) && JsonMarshal.GetRawUtf8Value(value).SequenceEqual(json);
    }
}
