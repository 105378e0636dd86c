using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Administration;

/// <summary>Reads messages from the channel's leader, as a backup does. Payloads travel between servers as stored, and are decrypted on this server.</summary>
public sealed class MessageAdministration(ReplicaHost host, IGrainFactory grains, TimeProvider time, PayloadCipher? cipher = null) : IMessageAdministration
{
    public async Task<MessagePage?> ReadAsync(string channel, MessageSelection selection)
    {
        var since = selection.Since is { } moment ? UnixTime.ToNanoseconds(moment) : (long?)null;
        if (await host.Metadata.FindChannelAsync(channel) is not { } group
            || await CallAsync(channel, grain => grain.FindMessagesAsync(group.Value, since)) is not { } held)
        {
            return null;
        }

        var messages = new List<ShownMessage>();
        foreach (var range in MessagePlan.Select(held, selection))
        {
            var next = range.First;
            while (next <= range.Last
                && await CallAsync(channel, grain => grain.ReadMessagesAsync(group.Value, next, range.Last)) is { Bytes.IsEmpty: false } read)
            {
                foreach (var batch in StoredBatches.In(read.Bytes))
                {
                    Take(batch, next, range.Last, selection.MaxPayloadBytes, messages);
                    next = batch.LastSequence + 1;
                }
            }
        }

        return new MessagePage(held.FirstSequence, held.LastSequence, messages);
    }

    /// <summary>The beginning of a payload, without cutting a UTF-8 character in two.</summary>
    internal static ReadOnlySpan<byte> Cut(ReadOnlySpan<byte> payload, int maxBytes)
    {
        if (payload.Length <= maxBytes)
        {
            return payload;
        }

        var end = maxBytes;
        while (end > 0 && end > maxBytes - 4 && (payload[end] & 0xC0) == 0x80)
        {
            end--;
        }

        return payload[..end];
    }

    /// <summary>Converts a stored message to the form that operators see.</summary>
    internal static ShownMessage Show(
        ulong sequence, long timestamp, ReadOnlySpan<byte> stored, bool isEncrypted, int maxPayloadBytes, PayloadCipher? cipher)
    {
        var isReadable = TryDecrypt(stored, isEncrypted, cipher, out var payload);
        return new ShownMessage(
            sequence,
            DateTimeOffset.UnixEpoch.AddTicks(timestamp / TimeSpan.NanosecondsPerTick),
            payload.Length,
            isReadable ? Cut(payload, maxPayloadBytes).ToArray() : (ReadOnlyMemory<byte>?)null);
    }

    /// <summary>Decrypts a payload if necessary. False if it was encrypted with another key; then only the payload's length is valid.</summary>
    internal static bool TryDecrypt(ReadOnlySpan<byte> stored, bool isEncrypted, PayloadCipher? cipher, out ReadOnlySpan<byte> payload)
    {
        payload = stored;
        if (!isEncrypted)
        {
            return true;
        }

        var plain = new byte[Math.Max(0, stored.Length - PayloadCipher.OverheadBytes)];
        payload = plain;
        return cipher?.TryDecrypt(stored, plain) == true;
    }

    private void Take(RecordBatch batch, ulong first, ulong last, int maxPayloadBytes, List<ShownMessage> messages)
    {
        foreach (var record in batch)
        {
            if (record.Sequence < first || record.Sequence > last || record.IsSkipped)
            {
                continue;
            }

            messages.Add(Show(record.Sequence, record.Timestamp, record.Payload, record.IsEncrypted, maxPayloadBytes, cipher));
        }
    }

    private Task<T> CallAsync<T>(string channel, Func<IChannelGrain, Task<T>> call) =>
        LeaderCalls.RetryAsync(time, () => call(grains.GetChannel(channel)));
}
