using System.Globalization;
using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.JetStream;

/// <summary>Headers that say where a message is stored.</summary>
internal static class PlaceHeaders
{
    /// <summary>Appends the stream, subject, sequence and time headers to a message's own, followed by the lines in <c>others</c>.</summary>
    public static byte[] Add(ReadOnlySpan<byte> headers, string stream, string subject, ulong sequence, long timestamp, string others = "")
    {
        var time = UnixTime.FromNanoseconds(timestamp).ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture);
        var place = Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Stream: {stream}\r\nNats-Subject: {subject}\r\nNats-Sequence: {sequence}\r\nNats-Time-Stamp: {time}\r\n{others}\r\n"));
        return headers.IsEmpty ? [.. "NATS/1.0\r\n"u8, .. place] : [.. headers[..^2], .. place];
    }
}
