using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Storage;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a counter stream: turns each increment into the message <c>{"val":"101"}</c> with its subject's new total. The total is the payload of
/// the subject's newest message, so a new leader has nothing to read first. On the channel's worker.
/// </summary>
internal sealed class Counters(StreamTail stream)
{
    /// <summary>Totals that are remembered from one batch to the next. Others are read from their messages.</summary>
    private const int MaxRemembered = 4096;

    private readonly Dictionary<string, Total> _totals = new(StringComparer.Ordinal);
    private readonly RecordBatchBuilder _builder = new(isKept: false);

    /// <summary>Begins a batch. Within a batch nothing is forgotten, since its messages cannot be read yet.</summary>
    public void Begin()
    {
        if (_totals.Count > MaxRemembered)
        {
            _totals.Clear();
        }
    }

    /// <summary>Whether a client's message is an increment, and its subject has a total or no message.</summary>
    public bool CanAdd(in Record message) => IncrementOf(message) is not null && Find(stream.SubjectOf(message)) is not null;

    /// <summary>
    /// Adds an increment, and makes the message that is stored for it under <paramref name="sequence"/>. Returns the new total; null if it cannot be added.
    /// A message from a source holds that stream's total, and counts by the difference to the last one from there.
    /// </summary>
    public string? Add(scoped in Record message, ulong sequence, bool isSourced, out Record stored)
    {
        stored = default;
        var subject = stream.SubjectOf(message);
        if (IncrementOf(message) is not { } increment || Find(subject) is not var (_, value, sources)
            || (isSourced && !TryNoteSource(message, ref sources, out increment)))
        {
            return null;
        }

        value += increment;
        _totals[Encoding.UTF8.GetString(subject)] = new Total(sequence, value, sources);
        var text = value.ToString(CultureInfo.InvariantCulture);
        var added = sources is null ? "" : $"Nats-Counter-Sources: {sources}\r\n";
        var headers = isSourced
            ? HeaderBlock.Rewrite(
                message.Headers, string.Create(CultureInfo.InvariantCulture, $"Nats-Incr: {increment}\r\n{added}"), "Nats-Counter-Sources:", "Nats-Incr:")
            : HeaderBlock.Rewrite(message.Headers, added, "Nats-Counter-Sources:");
        _builder.Add(subject, [], message.MessageId, headers, Encoding.UTF8.GetBytes($$"""{"val":"{{text}}"}"""), stream.Messages.Cipher);
        var offset = 0;
        Channels.ChannelReplica.Read(_builder.Build(origin: 0, batchNumber: 0)).TryReadAt(ref offset, sequence, out stored);
        return text;
    }

    private static BigInteger? IncrementOf(in Record message) => PublishHeaders.ReadInteger(HeaderBlock.FindText(message.Headers, "Nats-Incr"u8));

    private static BigInteger? ReadInteger(JsonNode? node) =>
        node is JsonValue value && value.TryGetValue<string>(out var text) ? PublishHeaders.ReadInteger(text) : null;

    private static JsonObject? ReadObject(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonNode.Parse(json, documentOptions: new JsonDocumentOptions { AllowDuplicateProperties = false }) as JsonObject;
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
        if (ValueOf(message) is not { } total || ReadObject(Encoding.UTF8.GetBytes(sources ?? "{}")) is not { } streams)
        {
            return false;
        }

        var (name, subject) = SourceHeader.ReadPlace(message.Headers);
        if (streams[name] is not JsonObject subjects)
        {
            streams[name] = subjects = [];
        }

        increment = total - (ReadInteger(subjects[subject]) ?? 0);
        subjects[subject] = total.ToString(CultureInfo.InvariantCulture);
        sources = streams.ToJsonString();
        return true;
    }

    /// <summary>The total of a subject; null if its newest message holds none, or cannot be read.</summary>
    private Total? Find(ReadOnlySpan<byte> subject)
    {
        if (!stream.Subjects.TryFindNewest(subject, out var newest, out _))
        {
            return new Total(0, 0, null);
        }

        var name = Encoding.UTF8.GetString(subject);
        if (_totals.TryGetValue(name, out var known) && known.Sequence == newest)
        {
            return known;
        }

        try
        {
            return stream.Messages.TryRead(newest, out var message) && ValueOf(message) is { } value
                ? _totals[name] = new Total(newest, value, HeaderBlock.FindText(message.Headers, "Nats-Counter-Sources"u8))
                : null;
        }
        catch (UnreadableException)
        {
            // The reader has reported the damage, and increments are refused until it is repaired.
            return null;
        }
    }

    private BigInteger? ValueOf(in Record message)
    {
        if (!message.IsEncrypted)
        {
            return ReadInteger(ReadObject(message.Payload)?["val"]);
        }

        var plain = new byte[Math.Max(0, message.Payload.Length - PayloadCipher.OverheadBytes)];
        return stream.Messages.Cipher?.TryDecrypt(message.Payload, plain) == true ? ReadInteger(ReadObject(plain)?["val"]) : null;
    }

    private sealed record Total(ulong Sequence, BigInteger Value, string? Sources);
}
