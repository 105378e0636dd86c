using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Sums up the messages that go into a stream, and those that are read back from it. The sums are of plain contents, so neither batches nor keys change
/// them. They are never stored. Headers count only in a store without a key, since encryption may put them into another order.
/// </summary>
/// <param name="encryption">Opens the payloads.</param>
/// <param name="hasSubjects">False for a channel, whose messages are stored without a subject.</param>
public sealed class LoadDigest(RecordEncryption encryption, bool hasSubjects)
{
    private ulong _given;
    private ulong _stored;
    private long _time;

    public bool IsEqual => _given == _stored;

    /// <summary>Notes the time of each message and stand-in, since a stream raises a time that is earlier than the one before.</summary>
    public void Advance(long timestamp) => _time = Math.Max(_time, timestamp);

    /// <summary>Adds a message as the backup has it, with the headers that it is to be stored with.</summary>
    public void AddGiven(StoredMessage message, ReadOnlySpan<byte> headers) =>
        _given += Of(message.Sequence, _time, message.EncodeSubject(), headers, message.Payload, message.IsEncrypted);

    public void AddStored(in Record record) =>
        _stored += Of(record.Sequence, record.Timestamp, record.Subject, record.Headers, record.Payload, record.IsEncrypted);

    private ulong Of(ulong sequence, long timestamp, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, bool isEncrypted)
    {
        if (!encryption.TryOpenPayload(payload, isEncrypted, out var plain))
        {
            throw new InvalidDataException($"message {sequence} cannot be decrypted");
        }

        var ofSubject = hasSubjects ? Checksum.Crc32C(subject) : 0;
        var ofHeaders = encryption.Cipher is null ? Checksum.Crc32C(headers) : 0;
        return Checksum.OfMessage(sequence, timestamp, Checksum.Crc32C(plain, seed: ((ulong)ofSubject << 32) | ofHeaders));
    }
}
