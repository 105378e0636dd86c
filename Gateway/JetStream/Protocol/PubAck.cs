using System.Text;
using System.Text.Json;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Answer to a publisher: <c>{"stream":"ORDERS", "seq":7}</c>. One object serves all publishers to a stream.</summary>
/// <param name="stream">The stream's name.</param>
/// <param name="domain">The server's JetStream domain; null for none.</param>
internal sealed class PubAck(string stream, string? domain)
{
    private const int MaxNumberBytes = 20;

    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(
        $"{{\"stream\":{Quote(stream)}, {(domain is null ? "" : $"\"domain\":{Quote(domain)}, ")}\"seq\":");

    /// <summary>Room that <see cref="Write"/> needs.</summary>
    public int MaxBytes => _prefix.Length + MaxNumberBytes + DuplicateEnd.Length;

    private static ReadOnlySpan<byte> End => "}"u8;

    private static ReadOnlySpan<byte> DuplicateEnd => ",\"duplicate\": true}"u8;

    /// <summary>Writes the ack for a stored or duplicate message, and returns its length.</summary>
    public int Write(Span<byte> target, ulong sequence, bool isDuplicate)
    {
        _prefix.CopyTo(target);
        sequence.TryFormat(target[_prefix.Length..], out var digits);
        var length = _prefix.Length + digits;
        var end = isDuplicate ? DuplicateEnd : End;
        end.CopyTo(target[length..]);
        return length + end.Length;
    }

    /// <summary>Returns the ack that ends a batch, or that has a counter's value.</summary>
    public byte[] Describe(ulong sequence, string? value = null, string? batch = null, ulong? count = null, bool isDuplicate = false) =>
        ApiJson.Write(new DetailedPubAck(stream, domain, sequence, isDuplicate ? true : null, value, batch, count));

    /// <summary>The error for a message that the stream's leader has refused.</summary>
    public static ApiError ErrorOf(in PublishVerdict verdict) => verdict.Reason switch
    {
        PublishRefusal.WrongLastSequence => ApiErrors.StreamWrongLastSequence(verdict.Sequence),
        PublishRefusal.WrongLastMessageId => ApiErrors.StreamWrongLastMsgID(verdict.Detail),
        PublishRefusal.TooManyMessages => ApiErrors.StreamStoreFailed("maximum messages exceeded"),
        PublishRefusal.TooManyBytes => ApiErrors.StreamStoreFailed("maximum bytes exceeded"),
        PublishRefusal.TooManyOfSubject => ApiErrors.StreamStoreFailed("maximum messages per subject exceeded"),
        PublishRefusal.RollupNotAllowed => ApiErrors.StreamRollupFailed("rollup not permitted"),
        PublishRefusal.Sealed => ApiErrors.StreamSealed,
        PublishRefusal.LeadershipLost => ApiErrors.ClusterNotAvail,
        PublishRefusal.Restoring => ApiErrors.StreamNotOpen(StreamPhase.Restoring),
        PublishRefusal.AccountFull => ApiErrors.AccountResourcesExceeded,
        PublishRefusal.Other when verdict.Detail == Refusals.ServerFull => ApiErrors.InsufficientResources,
        PublishRefusal.ChannelEnded => ApiErrors.StreamStoreFailed("stream is being deleted"),
        PublishRefusal.CounterBroken => ApiErrors.MessageCounterBroken,
        PublishRefusal.NoSchedule => ApiErrors.MessageSchedulesSchedulerInvalid,
        PublishRefusal.DuplicateInBatch => ApiErrors.AtomicPublishContainsDuplicateMessage,
        PublishRefusal.ExpectationInBatch => ApiErrors.StreamWrongLastSequenceConstant,
        PublishRefusal.RollupInBatch => ApiErrors.StreamRollupFailed($"batch rollup {verdict.Detail} invalid"),
        _ => ApiErrors.StreamStoreFailed(verdict.Detail),
    };

    /// <summary>Returns the ack for a refused message.</summary>
    public byte[] Refuse(ApiError error) => ApiJson.Write(new PubRefusal(error, stream, 0));

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}

internal sealed record PubRefusal(ApiError Error, string Stream, ulong Seq);

internal sealed record DetailedPubAck(string Stream, string? Domain, ulong Seq, bool? Duplicate, string? Val, string? Batch, ulong? Count);
