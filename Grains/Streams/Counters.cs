using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a counter stream: turns each increment into the message <c>{"val":"101"}</c> with its subject's new total. The total is the payload of
/// the subject's newest message, so a new leader has nothing to read first. That message may come from a backup or a source, and hold anything. On the
/// channel's worker.
/// </summary>
internal sealed partial class Counters(StreamTail stream)
{
    /// <summary>Totals that are remembered from one batch to the next. Others are read from their messages.</summary>
    private const int MaxRemembered = 4096;

    /// <summary>Totals from here on, with a sign, are too long to be read again.</summary>
    private static readonly BigInteger TooLarge = BigInteger.Pow(10, PublishHeaders.MaxIntegerDigits);

    private static readonly BigInteger TooSmall = -TooLarge / 10;

    private readonly Dictionary<string, Total> _totals = new(StringComparer.Ordinal);

    private RecordEncryption Encryption => stream.Messages.Encryption;

    private RecordBatchBuilder Builder => field ??= new(Encryption, isKept: false);

    /// <summary>Whether a message of another stream is one of a counter, and so can be counted.</summary>
    public static bool IsTotal(StoredMessage message, RecordEncryption encryption) =>
        IncrementOf(encryption.OpenHeaders(message.Headers)) is not null && ValueOf(message.Payload, message.IsEncrypted, encryption) is not null;

    /// <summary>Begins a batch. Within a batch nothing is forgotten, since its messages cannot be read yet.</summary>
    public void Begin()
    {
        if (_totals.Count > MaxRemembered)
        {
            _totals.Clear();
        }
    }

    /// <summary>Whether <see cref="Add"/> will take every message of a client's batch, one after the other.</summary>
    /// <exception cref="UnreadableException">A total cannot be read now, but may be later.</exception>
    public bool CanAdd(in RecordBatch batch)
    {
        var totals = new Dictionary<string, BigInteger>(StringComparer.Ordinal);
        foreach (var message in batch)
        {
            var subject = stream.SubjectOf(message);
            var key = KeyOf(subject);
            var before = totals.TryGetValue(key, out var known) ? known : Find(subject)?.Value;
            if (before + IncrementOf(Encryption.OpenHeaders(message.Headers)) is not { } total || !Fits(total))
            {
                return false;
            }

            totals[key] = total;
        }

        return true;
    }

    /// <summary>
    /// Adds an increment, and makes the message that is stored for it under <paramref name="sequence"/>. Returns the new total; null if it cannot be added.
    /// A message from a source holds that stream's total, and counts by the difference to the last one from there.
    /// </summary>
    /// <exception cref="UnreadableException">The total cannot be read now, but may be later.</exception>
    public string? Add(scoped in Record message, ulong sequence, bool isSourced, out Record stored)
    {
        stored = default;
        var subject = stream.SubjectOf(message);
        var own = Encryption.OpenHeaders(message.Headers);
        if (IncrementOf(own) is not { } increment || Find(subject) is not var (_, value, sources)
            || (isSourced && !TryNoteSource(message, ref sources, out increment)) || !Fits(value += increment))
        {
            return null;
        }

        var text = value.ToString(CultureInfo.InvariantCulture);
        var added = HeaderBlock.Line("Nats-Counter-Sources", sources ?? "");
        var headers = isSourced
            ? HeaderBlock.Rewrite(own, string.Create(CultureInfo.InvariantCulture, $"Nats-Incr: {increment}\r\n{added}"), "Nats-Counter-Sources:", "Nats-Incr:")
            : HeaderBlock.Rewrite(own, added, "Nats-Counter-Sources:");
        var payload = Encoding.UTF8.GetBytes($$"""{"val":"{{text}}"}""");
        if (NewRecord.Check(subject, replyTo: [], message.MessageId, headers, payload, isEncrypted: false, out var record) != RecordFault.None)
        {
            return null;
        }

        _totals[KeyOf(subject)] = new Total(sequence, value, sources);
        Builder.Add(record);
        var offset = 0;
        LoggedBatch.Read(Builder.Build(producerId: 0, batchNumber: 0)).TryReadAt(ref offset, sequence, out stored);
        return text;
    }

    /// <summary>One character for each byte: subjects that are not UTF-8 must not fall together.</summary>
    private static string KeyOf(ReadOnlySpan<byte> subject) => Encoding.Latin1.GetString(subject);

    private static bool Fits(BigInteger total) => total > TooSmall && total < TooLarge;

    private static BigInteger? IncrementOf(ReadOnlySpan<byte> headers) => PublishHeaders.ReadInteger(HeaderBlock.FindText(headers, "Nats-Incr"u8));

    private static BigInteger? ValueOf(ReadOnlySpan<byte> stored, bool isEncrypted, RecordEncryption encryption) =>
        encryption.TryOpenPayload(stored, isEncrypted, out var payload) ? PublishHeaders.ReadInteger(Read(payload, CounterJson.Default.Payload)?.Value) : null;

    /// <summary>Parses all of a text at once, so that nothing in it can fail later; null if it is not what it should be.</summary>
    private static T? Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Notes the total of a message's source in <paramref name="sources"/> (JSON by stream and subject), and finds its change.</summary>
    private bool TryNoteSource(in Record message, ref string? sources, out BigInteger increment)
    {
        increment = 0;
        if (ValueOf(message.Payload, message.IsEncrypted, Encryption) is not { } total
            || Read(Encoding.UTF8.GetBytes(sources ?? "{}"), CounterJson.Default.Sources) is not { } streams)
        {
            return false;
        }

        var (name, subject) = SourceHeader.ReadPlace(message.Headers);
        var subjects = streams[name] = streams.GetValueOrDefault(name) ?? new(StringComparer.Ordinal);
        increment = total - (PublishHeaders.ReadInteger(subjects.GetValueOrDefault(subject)) ?? 0);
        subjects[subject] = total.ToString(CultureInfo.InvariantCulture);
        sources = JsonSerializer.Serialize(streams, CounterJson.Default.Sources);
        return true;
    }

    /// <summary>The total of a subject; null if its newest message holds none, or is damaged for good.</summary>
    private Total? Find(ReadOnlySpan<byte> subject)
    {
        if (!stream.Subjects.TryFindNewest(subject, out var newest, out _))
        {
            return new Total(0, 0, null);
        }

        var key = KeyOf(subject);
        if (_totals.TryGetValue(key, out var known) && known.Sequence == newest)
        {
            return known;
        }

        try
        {
            return stream.Messages.TryRead(newest, out var message) && ValueOf(message.Payload, message.IsEncrypted, Encryption) is { } value
                ? _totals[key] = new Total(newest, value, HeaderBlock.FindText(Encryption.OpenHeaders(message.Headers), "Nats-Counter-Sources"u8))
                : null;
        }
        catch (StorageCorruptException) when (stream.Settings.Replicas <= 1)
        {
            // The reader has reported the damage. No other replica can mend it, so a source would wait with all its subjects for ever.
            return null;
        }
    }

    private sealed record Total(ulong Sequence, BigInteger Value, string? Sources);

    private sealed record Payload([property: JsonPropertyName("val")] string? Value);

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, AllowDuplicateProperties = false)]
    [JsonSerializable(typeof(Payload))]
    [JsonSerializable(typeof(Dictionary<string, Dictionary<string, string>>), TypeInfoPropertyName = "Sources")]
    private sealed partial class CounterJson : JsonSerializerContext;
}
