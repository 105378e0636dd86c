using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Administration;

/// <summary>
/// Key-value buckets as JetStream clients write them: the stream <c>KV_config</c> holds a key's value under <c>$KV.config.key</c>, and the message's sequence
/// is the revision. A deletion is a message with a marker header.
/// </summary>
public sealed partial class BucketAdministration(
    IGrainFactory grains, OperatorPublisher publisher, TimeProvider time, ILogger<BucketAdministration> logger, PayloadCipher? cipher = null)
    : IBucketAdministration
{
    /// <summary>Clients keep at most this many values per key. A stream with such a name but without this bound is not a bucket.</summary>
    private const int MaxHistory = 64;

    private readonly BucketStreams _streams = new(grains, time, "KV_", static stream => stream.MaxMessagesPerSubject is > 0 and <= MaxHistory);
    private readonly RecordEncryption _encryption = RecordEncryption.OfPayloads(cipher);

    public Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit) => _streams.ListAsync(offset, limit);

    public async Task<EntryPage<KeyEntry>?> ReadAsync(string bucket, KeySelection selection)
    {
        if (await _streams.FindAsync(bucket) is not { } stream)
        {
            return null;
        }

        var prefix = PrefixOf(stream);
        return await _streams.ReadNewestAsync(
            stream, prefix, selection.Pattern, selection.After, selection.Limit, message => Show(message, prefix, selection.MaxPayloadBytes));
    }

    public async Task<EntryPage<KeyEntry>?> ReadRevisionsAsync(string bucket, string key, int maxPayloadBytes)
    {
        if (await _streams.FindAsync(bucket) is not { } stream)
        {
            return null;
        }

        // Stop at the revision that is newest now: new ones may arrive faster than they are read.
        var prefix = PrefixOf(stream);
        var last = (await _streams.ReadAsync(stream, new MessageQuery(0, prefix + key)))?.Sequence ?? 0;
        var revisions = new List<KeyEntry>();
        for (var next = 1ul; next <= last && await _streams.ReadAsync(stream, new MessageQuery(next, prefix + key)) is { } message; next = message.Sequence + 1)
        {
            revisions.Add(Show(message, prefix, maxPayloadBytes));
        }

        return new EntryPage<KeyEntry>(stream.Channel, Next: null, revisions);
    }

    public Task<AdminResult> PutAsync(string bucket, string key, ReadOnlyMemory<byte> value, ulong revision, bool dryRun) =>
        ChangeAsync(bucket, key, value, revision, dryRun);

    public Task<AdminResult> DeleteAsync(string bucket, string key, ulong revision, bool dryRun) =>
        ChangeAsync(bucket, key, value: null, revision, dryRun);

    private static bool IsDeletion(StoredMessage message) => message.Headers.AsSpan().IndexOf("\r\nKV-Operation:"u8) >= 0;

    private string PrefixOf(StreamSettings stream) => $"$KV.{_streams.NameIn(stream)}.";

    private KeyEntry Show(StoredMessage message, string prefix, int maxPayloadBytes) => new(
        message.Subject[prefix.Length..],
        IsDeletion(message),
        MessageAdministration.Show(message.Sequence, message.Timestamp, message.Payload, message.IsEncrypted, maxPayloadBytes, _encryption));

    /// <summary>Stores a value, or a deletion marker if the value is null.</summary>
    private async Task<AdminResult> ChangeAsync(string bucket, string key, ReadOnlyMemory<byte>? value, ulong revision, bool dryRun)
    {
        try
        {
            if (await _streams.FindAsync(bucket) is not { } stream)
            {
                return new AdminResult { Outcome = AdminOutcome.NotFound, Message = $"There is no bucket {bucket}." };
            }

            if (!stream.Allows(StreamUse.Change))
            {
                return BucketAnswers.Refused($"Bucket {bucket} is {stream.Phase.Describe()}.");
            }

            if (stream.Mirror is { } original)
            {
                return BucketAnswers.Refused($"Bucket {bucket} is a copy of stream {original.Name}, and is changed there.");
            }

            var subject = PrefixOf(stream) + key;
            var newest = await _streams.ReadAsync(stream, new MessageQuery(0, subject));
            var isGone = newest is null || IsDeletion(newest);
            if (value is null && isGone)
            {
                return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"There is no key {key} in bucket {bucket}." };
            }

            // A new key may replace a deleted one, although the deletion marker still has a revision.
            var current = newest?.Sequence ?? 0;
            if (current != revision && !(revision == 0 && isGone))
            {
                return BucketAnswers.ChangedMeanwhile(key, revision, current);
            }

            var headers = HeadersOf(current, isDeletion: value is null);
            var payload = value ?? default;
            if (stream.MaxMessageBytes > 0 && headers.Length + payload.Length > stream.MaxMessageBytes)
            {
                return BucketAnswers.Refused($"Bucket {bucket} takes values of {stream.MaxMessageBytes} bytes with their headers.");
            }

            if (dryRun)
            {
                return BucketAnswers.Changed(stream, key, value is null, revision: null);
            }

            var result = await publisher.PublishAsync(stream.Channel, subject, headers, payload);
            if (result is { Error: null, Verdicts: null or [] })
            {
                LogChanged(key, bucket, result.FirstSequence);
                return BucketAnswers.Changed(stream, key, value is null, result.FirstSequence);
            }

            return result.Verdicts is [{ Reason: PublishRefusal.WrongLastSequence } verdict, ..]
                ? BucketAnswers.ChangedMeanwhile(key, revision, verdict.Sequence)
                : BucketAnswers.NotStored(bucket, result);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return new AdminResult
            {
                Outcome = AdminOutcome.Unavailable,
                Message = $"Whether key {key} was changed is unknown: {exception.Message} Look at its revision.",
            };
        }
    }

    /// <summary>Headers that make the stream accept the message only if the key still has this revision.</summary>
    private static byte[] HeadersOf(ulong revision, bool isDeletion)
    {
        var operation = isDeletion ? "KV-Operation: DEL\r\n" : "";
        return Encoding.ASCII.GetBytes($"NATS/1.0\r\n{operation}Nats-Expected-Last-Subject-Sequence: {revision}\r\n\r\n");
    }

    [LoggerMessage(2218, LogLevel.Information, "Key \"{Key}\" of bucket \"{Bucket}\" changed by an operator; its revision is {Revision}")]
    private partial void LogChanged(string key, string bucket, ulong revision);
}
