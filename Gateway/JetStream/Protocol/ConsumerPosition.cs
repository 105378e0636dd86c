using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// A consumer's position as stored in nats-server's file. Acks above the ack floor are left out, so those messages are delivered again.
/// </summary>
/// <param name="Deliveries">All deliveries up to this number are acknowledged.</param>
/// <param name="Sequence">All messages up to this stream sequence are acknowledged.</param>
/// <param name="FirstGivenUp">The first message up to that sequence that reached its last delivery without an ack; 0 for none.</param>
internal readonly record struct ConsumerPosition(ulong Deliveries, ulong Sequence, ulong FirstGivenUp = 0)
{
    /// <summary>
    /// The sequence after which the consumer resumes in a stream that removes acknowledged messages, where a message that was given up must stay.
    /// </summary>
    public ulong BeforeGivenUp => FirstGivenUp > 0 ? FirstGivenUp - 1 : Sequence;

    /// <param name="position">The floor.</param>
    /// <param name="earlier">See <see cref="ConsumerStats.EarlierPending"/>. They are due at once, and the consumer goes on behind the last of them.</param>
    public static byte[] Write(ConsumerPosition position, IEnumerable<ulong> earlier)
    {
        var file = new ConsumerFile { AckedDeliveries = position.Deliveries, AckedSequence = position.BeforeGivenUp };
        file.Pending.UnionWith(earlier.Where(sequence => sequence > file.AckedSequence));
        (file.Deliveries, file.LastSent) = (file.AckedDeliveries + (ulong)file.Pending.Count, Math.Max(file.AckedSequence, file.Pending.Max));
        return file.Write();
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
