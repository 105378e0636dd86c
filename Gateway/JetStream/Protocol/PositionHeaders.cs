using System.Globalization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Headers that say where a message is stored.</summary>
internal static class PositionHeaders
{
    /// <summary>A message's own headers of these names are left out, or clients would take them for the server's.</summary>
    private static readonly string[] Names =
        ["Nats-Stream:", "Nats-Subject:", "Nats-Sequence:", "Nats-Time-Stamp:", "Nats-Last-Sequence:", "Nats-Num-Pending:", "Nats-UpTo-Sequence:"];

    /// <summary>Appends the stream, subject, sequence and time headers to a message's own, followed by the lines in <c>others</c>.</summary>
    public static byte[] Add(ReadOnlySpan<byte> headers, string stream, string subject, ulong sequence, long timestamp, string others = "")
    {
        var time = UnixTime.FromNanoseconds(timestamp).ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);
        var place = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Stream: {stream}\r\nNats-Subject: {subject}\r\nNats-Sequence: {sequence}\r\nNats-Time-Stamp: {time}\r\n{others}");
        return HeaderBlock.Rewrite(headers.StartsWith("NATS/1.0\r\n"u8) ? headers : HeaderBlock.WithoutStatus(headers), place, Names);
    }
}
