namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// A consumer's position as stored in nats-server's file. Pending messages and acks above the ack floor are left out, so those messages are delivered again.
/// </summary>
/// <param name="Deliveries">All deliveries up to this number are acknowledged.</param>
/// <param name="Sequence">All messages up to this stream sequence are acknowledged.</param>
/// <param name="FirstGivenUp">The first message up to that sequence that reached its last delivery without an ack; 0 for none.</param>
internal readonly record struct ConsumerPosition(ulong Deliveries, ulong Sequence, ulong FirstGivenUp = 0)
{
    private const byte Magic = 22;
    private const byte Version = 2;

    /// <summary>
    /// The sequence after which the consumer resumes in a stream that removes acknowledged messages, where a message that was given up must stay.
    /// </summary>
    public ulong BeforeGivenUp => FirstGivenUp > 0 ? FirstGivenUp - 1 : Sequence;

    public static byte[] Write(ConsumerPosition position)
    {
        // The ack floor, the same two numbers as the delivered position, and zero pending and redelivered messages.
        var target = new MemoryStream();
        target.Write([Magic, Version]);
        foreach (var number in (ulong[])[position.Deliveries, position.BeforeGivenUp, position.Deliveries, position.BeforeGivenUp, 0, 0])
        {
            var rest = number;
            for (; rest >= 0x80; rest >>= 7)
            {
                target.WriteByte((byte)(rest | 0x80));
            }

            target.WriteByte((byte)rest);
        }

        return target.ToArray();
    }

    /// <exception cref="InvalidDataException">The file is not a valid consumer position.</exception>
    public static ConsumerPosition Read(ReadOnlySpan<byte> file)
    {
        if (file is not [Magic, var version, .. var rest])
        {
            throw new InvalidDataException("the position of a consumer is damaged");
        }

        var position = new ConsumerPosition(Take(ref rest), Take(ref rest));
        return version == Version ? position with { FirstGivenUp = FindGivenUp(rest, position.Sequence) } : position;
    }

    /// <summary>nats-server counts a message's deliveries until it is acknowledged, so a count below the floor of acks marks one as given up.</summary>
    private static ulong FindGivenUp(ReadOnlySpan<byte> rest, ulong floor)
    {
        // Two numbers for the delivered position; then a time, and three numbers for each pending message.
        Skip(ref rest, 2);
        var pending = Take(ref rest);
        Skip(ref rest, pending == 0 ? 0 : 1 + (3 * pending));
        var first = ulong.MaxValue;
        for (var count = Take(ref rest); count > 0; count--)
        {
            // Sequences are relative to the floor, and wrap around below it.
            first = Math.Min(first, unchecked(floor + Take(ref rest)));
            Skip(ref rest, 1);
        }

        return first <= floor ? first : 0;
    }

    private static void Skip(ref ReadOnlySpan<byte> source, ulong count)
    {
        for (; count > 0; count--)
        {
            Take(ref source);
        }
    }

    private static ulong Take(ref ReadOnlySpan<byte> source)
    {
        var number = 0ul;
        for (var shift = 0; !source.IsEmpty && shift < 64; shift += 7)
        {
            var next = source[0];
            source = source[1..];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }

        throw new InvalidDataException("the position of a consumer is damaged");
    }
}
