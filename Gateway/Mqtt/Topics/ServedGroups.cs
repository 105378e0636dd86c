using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>The header by which a message in a log names the queue groups that have got it. Shared subscriptions of these names pass it over.</summary>
internal static class ServedGroups
{
    /// <summary>Further names are left out, so that a stream never refuses a message for the size of this header.</summary>
    private const int MaxBytes = 4096;

    private static ReadOnlySpan<byte> Header => "Nmqtt-Served"u8;

    /// <summary>The size of the buffer that <see cref="Add"/> needs.</summary>
    public static int RoomFor(ReadOnlySpan<byte> headers) => headers.Length + Header.Length + MaxBytes + ":\r\n\r\n"u8.Length;

    /// <summary>Adds the header, if there are any groups.</summary>
    /// <param name="headers">A block that has at least one header.</param>
    /// <param name="groups">The names of the groups.</param>
    /// <param name="withShares">Whether the groups of shared subscriptions are named too.</param>
    /// <param name="buffer">Takes the new block.</param>
    public static ReadOnlySpan<byte> Add(ReadOnlySpan<byte> headers, scoped ReadOnlySpan<byte[]> groups, bool withShares, Span<byte> buffer)
    {
        // Only a message that a client publishes again with all its headers has this one already.
        var lines = HeaderBlock.LinesOf(headers.IndexOf(Header) < 0 ? headers : HeaderBlock.Rewrite(headers, "", "Nmqtt-Served:"));
        var start = Append(buffer, Append(buffer, Append(buffer, 0, lines), Header), ":"u8);
        var end = start;
        foreach (var group in groups)
        {
            if (end - start + group.Length < MaxBytes && (withShares || !ShareGroups.IsShare(group)))
            {
                end = Append(buffer, Append(buffer, end, " "u8), group);
            }
        }

        return end == start ? headers : buffer[..Append(buffer, end, "\r\n\r\n"u8)];
    }

    public static bool HasEither(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        var names = MqttHeaders.IsPlain(headers) ? default : HeaderBlock.Find(headers, Header);
        foreach (var range in names.Split((byte)' '))
        {
            if (names[range].SequenceEqual(one) || names[range].SequenceEqual(other))
            {
                return true;
            }
        }

        return false;
    }

    private static int Append(Span<byte> buffer, int length, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(buffer[length..]);
        return length + bytes.Length;
    }
}
