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

    /// <summary>The refusal of a size that no stream takes. Release 0.4.0 does not send it <see cref="AsFinal"/>.</summary>
    public static ApiError TooLarge { get; } = ApiErrors.StreamStoreFailed("message too large");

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

    /// <summary>An error that <see cref="VerdictOf"/> takes for final. Some final ones share the status 503 with those that pass.</summary>
    public static ApiError AsFinal(ApiError error) => error with { Code = ApiErrors.StreamMessageExceedsMaximum.Code };

    /// <summary>Reads the ack of another Bayou server; null if the message is stored. One in doubt gets no ack.</summary>
    public static PublishVerdict? VerdictOf(ReadOnlySpan<byte> ack)
    {
        if (!ack.StartsWith("{\"error\":{"u8))
        {
            return ack.StartsWith("{\"stream\":"u8) ? null : Unreadable;
        }

        try
        {
            var error = JsonSerializer.Deserialize(ack, ApiJson.Default.PubRefusal)!.Error;
            var verdict = Refusals.Read(error.Description ?? "");
            return error.ErrorCode == ApiErrors.ClusterNotAvail.ErrorCode ? new(Place: 0, PublishRefusal.LeadershipLost)
                : Array.FindIndex(Passing, reason => ErrorOf(new(Place: 0, reason)) == error) is >= 0 and var place ? new(Place: 0, Passing[place])
                : verdict with { NeverFits = error.Code != ApiErrors.ClusterNotAvail.Code || error == TooLarge };
        }
        catch (JsonException)
        {
            return Unreadable;
        }
    }

    /// <summary>Returns the ack for a refused message.</summary>
    public byte[] Refuse(ApiError error) => ApiJson.Write(new PubRefusal(error, stream, 0));

    private static PublishVerdict Unreadable => new(Place: 0, PublishRefusal.Other, Detail: "its ack cannot be read") { IsInDoubt = true };

    /// <summary>The refusals after which a message may be stored later, by this stream or the next of its subject.</summary>
    private static PublishRefusal[] Passing =>
        [PublishRefusal.TooManyMessages, PublishRefusal.TooManyBytes, PublishRefusal.TooManyOfSubject, PublishRefusal.AccountFull, PublishRefusal.ChannelEnded];

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}

internal sealed record PubRefusal(ApiError Error, string Stream, ulong Seq);

internal sealed record DetailedPubAck(string Stream, string? Domain, ulong Seq, bool? Duplicate, string? Val, string? Batch, ulong? Count);
