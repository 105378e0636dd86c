using System.Globalization;
using Bayou.Grains.Shared.Headers;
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
        // The round-trip format is many times faster than a custom one. As in Go, the fraction has no zeros at its end.
        Span<char> text = stackalloc char[32];
        _ = UnixTime.FromNanoseconds(timestamp).UtcDateTime.TryFormat(text, out var length, "O", CultureInfo.InvariantCulture);
        ReadOnlySpan<char> time = text[..length].TrimEnd('Z').TrimEnd('0').TrimEnd('.');
        (stream, subject) = (HeaderBlock.Value(stream), HeaderBlock.Value(subject));
        var place = string.Create(
            CultureInfo.InvariantCulture,
            $"Nats-Stream: {stream}\r\nNats-Subject: {subject}\r\nNats-Sequence: {sequence}\r\nNats-Time-Stamp: {time}Z\r\n{others}");
        return HeaderBlock.Rewrite(headers.StartsWith("NATS/1.0\r\n"u8) ? headers : HeaderBlock.WithoutStatus(headers), place, Names);
    }
}
