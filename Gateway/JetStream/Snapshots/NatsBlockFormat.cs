using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.Blocks;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>Converts between stored messages and the records in the block files of a backup.</summary>
internal static class NatsBlockFormat
{
    /// <summary>Bytes of a message in a block, which are also what it counts against limits.</summary>
    public static int SizeOf(StoredMessage message) =>
        BlockRecord.SizeOf(Encoding.UTF8.GetByteCount(message.Subject), message.Headers.Length, message.Payload.Length);

    public static void Write(Stream target, StoredMessage message, HighwayHash hash) =>
        BlockRecord.Write(target, message.Sequence, message.Timestamp, message.EncodeSubject(), message.Headers, message.Payload, hash);

    /// <summary>Writes an erased message, so that the restored stream continues after its sequence.</summary>
    public static void WriteErased(Stream target, ulong sequence, long timestamp, HighwayHash hash) =>
        BlockRecord.Write(target, sequence | BlockRecord.ErasedFlag, timestamp, [], [], [], hash);

    /// <summary>Reads the messages of a block. The sequences of deleted messages are added to <paramref name="erased"/>.</summary>
    /// <exception cref="InvalidDataException">The block is damaged.</exception>
    public static IEnumerable<StoredMessage> Read(ReadOnlyMemory<byte> block, ICollection<ulong> erased)
    {
        while (!block.IsEmpty)
        {
            var record = BlockRecord.TryRead(block.Span, out var read) ? read : throw new InvalidDataException("a file of messages is damaged");
            block = block[record.Length..];
            if (record.IsMessage)
            {
                yield return new StoredMessage(
                    record.Sequence, record.Timestamp, Encoding.UTF8.GetString(record.Subject), record.Headers.ToArray(), record.Payload.ToArray())
                {
                    RawSubject = StoredMessage.RawOf(record.Subject),
                };
            }
            else if (record.Sequence > 0)
            {
                erased.Add(record.Sequence);
            }
        }
    }
}
