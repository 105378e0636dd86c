using Bayou.Import.Blocks;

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
        // nats-server counts a message's deliveries until it is acknowledged, so a count below the floor of acks marks one as given up.
        var state = ConsumerFile.Read(file);
        var givenUp = state.Redeliveries.Keys.Where(sequence => sequence <= state.AckedSequence);
        return new(state.AckedDeliveries, state.AckedSequence, givenUp.DefaultIfEmpty().Min());
    }
}
