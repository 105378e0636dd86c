using System.Text;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Administration;

/// <summary>Reads messages from the channel's leader, as a backup does. Payloads travel between servers as stored, and are decrypted on this server.</summary>
public sealed class MessageAdministration(ReplicaHost host, IGrainFactory grains, TimeProvider time, PayloadCipher? cipher = null) : IMessageAdministration
{
    /// <summary>Most messages of a stream in one call.</summary>
    private const ulong ScanCount = 4096;

    private readonly RecordEncryption _encryption = RecordEncryption.OfPayloads(cipher);

    public async Task<MessagePage?> ReadAsync(string channel, MessageSelection selection)
    {
        if (await host.Metadata.FindChannelAsync(channel) is not { } group || await FindAsync(selection.Since) is not { } held)
        {
            return null;
        }

        var first = Math.Max(held.FirstSequence, selection.From ?? (selection.Since is null ? 0 : held.Since));
        var end = Math.Min(held.LastSequence + 1, selection.Before ?? ulong.MaxValue);
        end = Math.Min(end, (selection.Until is null ? null : await FindAsync(selection.Until))?.Since ?? end);
        var isStream = host.Registry.PlacementOf(new ChannelName(channel))?.Stream is not null;
        var search = new MessageSearch(
            selection, (from, to) => isStream ? ScanAsync(channel, selection, from, to) : ReadAsync(channel, group, held.Gaps, from, to));
        var (found, next) = selection is { From: null, Since: null } ? await search.FindLastAsync(first, end) : await search.FindFirstAsync(first, end);
        return new MessagePage(held.FirstSequence, held.LastSequence, found) { Next = next };

        Task<HeldMessages?> FindAsync(DateTimeOffset? since) =>
            CallAsync(channel, grain => grain.FindMessagesAsync(group.Value, since is { } moment ? UnixTime.ToNanoseconds(moment) : null));
    }

    public async Task<string?> FindChannelAsync(string stream) =>
        (await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IStreamsGrain>(0).FindAsync(stream)))?.Channel;

    public async Task<IReadOnlyCollection<ulong>> FindResentLettersAsync(string stream, string consumer) =>
        await FindChannelAsync(stream) is { } channel
        && await LeaderCalls.RetryAsync(time, () => grains.GetStream(channel).InspectConsumersAsync(consumer)) is [{ DeadLetters.ResentLetters: { } letters }]
            ? letters
            : [];

    public async Task<LetterSettlement> SettleDeadLetterAsync(string stream, string consumer, string channel, ulong sequence, bool isDropped, bool mayDelete)
    {
        if (await LeaderCalls.RetryAsync(time, () => grains.GetStream(channel).ReadAsync(new MessageQuery(sequence))) is not { Sequence: > 0 } letter
            || await FindChannelAsync(stream) is not { } origin)
        {
            return new("it or its stream is gone");
        }

        // The letter is deleted afterwards, so both streams must be complete: a restore that fails would take the message with it.
        foreach (var affected in (string[])[origin, channel])
        {
            if (host.Registry.PlacementOf(new ChannelName(affected))?.Stream is { } settings && !settings.Allows(StreamUse.Change))
            {
                return new($"stream {settings.Name} is {settings.Phase.Describe()}");
            }
        }

        var change = await LeaderCalls.AtMostOnceAsync(
            time, () => grains.GetStream(origin), grain => grain.SettleLetterAsync(consumer, letter, isDropped, mayDelete));
        return change switch
        {
            { Outcome: ConsumerOutcome.Done } => new(Refusal: null, change.DeletesLetter),
            { Outcome: ConsumerOutcome.Unavailable } => new(change.Reason),
            _ => new("its consumer is gone"),
        };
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
        ulong sequence, long timestamp, ReadOnlySpan<byte> stored, bool isEncrypted, int maxPayloadBytes, RecordEncryption encryption)
    {
        var isReadable = encryption.TryOpenPayload(stored, isEncrypted, out var payload);
        return new ShownMessage(
            sequence,
            DateTimeOffset.UnixEpoch.AddTicks(timestamp / TimeSpan.NanosecondsPerTick),
            payload.Length,
            isReadable ? Cut(payload, maxPayloadBytes).ToArray() : (ReadOnlyMemory<byte>?)null);
    }

    /// <summary>Reads the batches of a channel of NATS Streaming, whose messages have a reply field.</summary>
    private async Task<(IReadOnlyList<ShownMessage>, ulong)> ReadAsync(string channel, GroupId group, IReadOnlyList<SequenceRange> gaps, ulong first, ulong end)
    {
        var (messages, next, hidden) = (new List<ShownMessage>(), end, new RangeSet());
        gaps.Where(gap => gap.Last >= first && gap.First < end).ToList().ForEach(hidden.Add);
        var read = await CallAsync(channel, grain => grain.ReadMessagesAsync(group.Value, first, end - 1));
        foreach (var batch in StoredBatches.In(read?.Bytes ?? default))
        {
            next = batch.LastSequence + 1;
            foreach (var record in batch)
            {
                if (record.Sequence >= first && record.Sequence < end && !record.IsSkipped && !hidden.Contains(record.Sequence))
                {
                    var message = Show(record.Sequence, record.Timestamp, record.Payload, record.IsEncrypted, int.MaxValue, _encryption);
                    messages.Add(record.ReplyTo.IsEmpty
                        ? message
                        : message with { ReplyTo = Encoding.UTF8.GetString(record.ReplyTo), Headers = record.Headers.ToArray() });
                }
            }
        }

        return (messages, next);
    }

    /// <summary>Reads a stream, whose leader knows which messages were removed, and where those of a subject are.</summary>
    private async Task<(IReadOnlyList<ShownMessage>, ulong)> ScanAsync(string channel, MessageSelection selection, ulong first, ulong end)
    {
        var count = Math.Min(end - first, selection is { Text: null } and ({ From: not null } or { Since: not null }) ? (ulong)selection.Limit : ScanCount);
        var scan = new MessageScan { Filters = selection.Subjects, From = first, Count = (long)count };
        var page = await LeaderCalls.RetryAsync(time, () => grains.GetStream(channel).ScanAsync(scan));
        var next = page is { PendingCount: > 0, Messages: [.., var last] } ? last.Sequence + 1 : end;
        return ([.. (page?.Messages ?? []).Where(message => message.Sequence < end).Select(Show)], next);
    }

    private ShownMessage Show(StoredMessage message) =>
        Show(message.Sequence, message.Timestamp, message.Payload, message.IsEncrypted, int.MaxValue, _encryption) with
        {
            Subject = message.Subject,
            Headers = message.IsEncrypted ? _encryption.OpenHeaders(message.Headers).ToArray() : message.Headers,
        };

    private Task<T> CallAsync<T>(string channel, Func<IChannelGrain, Task<T>> call) =>
        LeaderCalls.RetryAsync(time, () => call(grains.GetChannel(channel)));
}
