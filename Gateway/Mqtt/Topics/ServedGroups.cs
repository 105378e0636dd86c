using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>The header by which a message in a log names the queue groups that have got it. Shared subscriptions of these names pass it over.</summary>
internal static class ServedGroups
{
    /// <summary>Further names are left out, so that a stream never refuses a message for the size of this header.</summary>
    private const int MaxBytes = 4096;

    private static ReadOnlySpan<byte> Header => "Nmqtt-Served"u8;

    /// <summary>Adds the header, if there are any groups.</summary>
    public static ReadOnlySpan<byte> Add(ReadOnlySpan<byte> headers, IEnumerable<byte[]> groups)
    {
        List<byte> names = [];
        foreach (var group in groups)
        {
            if (names.Count + group.Length < MaxBytes)
            {
                names.AddRange(group);
                names.Add((byte)' ');
            }
        }

        return names.Count == 0 ? headers : HeaderBlock.Rewrite(headers, HeaderBlock.Line(Header, names.ToArray().AsSpan(..^1)), "Nmqtt-Served:");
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
}
