using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Tells which loader has created a stream. The metadata answer "done" to each of two requests that create the same name at once, so the answer alone does not
/// say whose stream it is. The mark is a first field of the stored configuration until the stream opens. Earlier versions pass over it, and no client sees it.
/// </summary>
public sealed class LoaderMark
{
    private readonly byte[] _field = [.. Start, .. Encoding.ASCII.GetBytes(Chance.NewGuid().ToString("N")), (byte)'"'];

    private static ReadOnlySpan<byte> Start => "{\"loader\":\""u8;

    /// <summary>Whether a stream has the mark of any loader.</summary>
    public static bool IsAnyOn(StreamSettings stream) => stream.Config.AsSpan().StartsWith(Start);

    public bool IsOn(StreamSettings? stream) => stream is not null && stream.Config.AsSpan().StartsWith(_field);

    public StreamSettings PutOn(StreamSettings stream) =>
        stream with { Config = stream.Config.Length > "{}".Length ? [.. _field, (byte)',', .. stream.Config.AsSpan(1)] : [.. _field, (byte)'}'] };
}
