using System.Globalization;
using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;
using static Bayou.Gateway.JetStream.Protocol.ApiErrors;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// Checks a published message against one version of its stream's settings, and makes what is stored of it. Rules that depend on the stream's messages are the
/// leader's. Any thread.
/// </summary>
internal sealed class PublishRules(string stream, StreamConfig config, SubjectTransform? transform, Func<int, bool> isKnownToAll, SenderPolicy? senders)
{
    /// <summary>The most that nats-server's files hold of one message, counted as there. Beyond it, a backup could not be restored there.</summary>
    private const int MaxFileRecordBytes = 32 << 20;

    private readonly byte[] _name = Encoding.UTF8.GetBytes(stream);
    private readonly bool _namesSenders = ChannelMetadataKeys.NamesSenders(config);

    public StreamConfig Config => config;

    public bool IsOutbox { get; } = ForwardOptions.IsOutbox(config.Name);

    /// <summary>
    /// Adapts a message for an outbox; false if it needs no change. Only the subject that it was published on can be forwarded. An imported message loses its
    /// headers for streams: they were meant for its own account, and its publisher would not learn of a refusal.
    /// </summary>
    public static bool TryAdaptToOutbox(in PublishedMessage message, out PublishedMessage adapted)
    {
        var kept = message is { IsCaptured: true, Headers.IsEmpty: false }
            ? HeaderBlock.Rewrite(message.Headers, "", "Nats-Expected-", "Nats-Batch-", "Nats-Schedule", "Nats-TTL:", "Nats-Rollup:", "Nats-Incr:")
            : message.Headers;
        adapted = message with { StoredSubject = default, Headers = kept.Length < message.Headers.Length ? kept : message.Headers };
        return !message.StoredSubject.IsEmpty || adapted.Headers.Length < message.Headers.Length;
    }

    /// <summary>Returns why a message is refused, or gives what is stored of it, which is valid until the next call on this thread.</summary>
    public ApiError? Prepare(in PublishedMessage message, in PublishHeaders headers, out NewRecord stored)
    {
        var subject = Transform(message.ShownSubject);
        var isPlain = headers.Features == PublishFeatures.None && !config.IsCounter;
        var sender = _namesSenders || senders?.Covers(message.ShownSubject) == true ? message.SenderBlock : [];
        if ((Check(message, headers) ?? (isPlain ? null : CheckFeatures(message, headers, subject)) ?? CheckSize(message, subject, sender)) is { } refusal)
        {
            stored = default;
            return refusal;
        }

        var block = isPlain ? message.Headers : Complete(message.Headers, headers);
        var isFromClient = message.Publisher is not null || message.IsCaptured;
        if (headers.Features.HasFlag(PublishFeatures.Reserved) || (ReservedHeaders.IsEvent(subject) && isFromClient))
        {
            block = ReservedHeaders.Disarm(block, subject, isFromClient);
        }

        block = HeaderBlock.HasStatus(block) ? HeaderBlock.WithoutStatus(block) : block;
        block = sender.Length > 0 ? SenderHeader.Join(sender, block) : block;
        return NewRecord.Check(subject, replyTo: [], headers.MessageId, block, message.Payload, isEncrypted: false, out stored) switch
        {
            RecordFault.None => null,
            RecordFault.IdTooLong => StreamHeaderExceedsMaximum,
            RecordFault.TooLarge => PubAck.TooLarge,
            var fault => StreamStoreFailed(fault.Describe()),
        };
    }

    /// <summary>Whether a message is too large even for the empty stream.</summary>
    public bool NeverFits(in NewRecord message) => config is { MaxBytes: > 0, Discard: DiscardPolicy.New }
        && Accounting.SizeInStream(message.Subject, message.Headers, message.Payload) > config.MaxBytes;

    private static bool IsLiteral(string subject) => SubjectNames.IsSubject(subject) && SubjectNames.IsLiteral(subject);

    private ReadOnlySpan<byte> Transform(ReadOnlySpan<byte> subject) => transform?.TryApply(subject, out var transformed) == true ? transformed : subject;

    private ApiError? Check(in PublishedMessage message, in PublishHeaders headers) =>
        !headers.ExpectedStream.IsEmpty && !headers.ExpectedStream.SequenceEqual(_name) ? StreamNotMatch
        : !headers.ExpectedSubject.IsEmpty && headers.ExpectedLastSubjectSequence is null ? StreamExpectedLastSeqPerSubjectInvalid

        // An older leader would check the expectation against the message's own subject.
        : !headers.ExpectedSubject.IsEmpty && !isKnownToAll(FormatLevels.CurrentJetStream) ? ClusterUnSupportFeature
        : config.MaxMessageBytes > 0 && message.Headers.Length + message.Payload.Length > config.MaxMessageBytes ? StreamMessageExceedsMaximum
        : headers.Rollup == Rollup.Unknown && !headers.Features.HasFlag(PublishFeatures.Schedule) ? StreamRollupFailed(
            config.AllowRollup ? $"rollup value invalid: \"{HeaderBlock.FindText(message.Headers, "Nats-Rollup"u8)}\"" : "rollup not permitted")
        : null;

    /// <summary>The sizes that nats-server takes. Larger messages that are stored already can still be read, copied and restored.</summary>
    private ApiError? CheckSize(in PublishedMessage message, ReadOnlySpan<byte> subject, byte[] sender) =>
        Accounting.SizeInStream(subject, message.Headers, message.Payload) + sender.Length > MaxFileRecordBytes && config.Storage != StorageType.Memory
            ? PubAck.TooLarge
        : message.Headers.Length + sender.Length > ushort.MaxValue - (IsOutbox ? ForwardOptions.AddedBytes : 0) ? StreamHeaderExceedsMaximum
        : null;

    private ApiError? CheckFeatures(in PublishedMessage message, in PublishHeaders headers, ReadOnlySpan<byte> subject) =>
        (headers.Features.HasFlag(PublishFeatures.Increment) ? CheckIncrement(message, headers) : config.IsCounter ? MessageIncrMissing : null)
        ?? (headers.Features.HasFlag(PublishFeatures.Ttl) ? CheckTtl(message.Headers) : null)
        ?? (headers.Features.HasFlag(PublishFeatures.Schedule) ? CheckSchedule(message.Headers, headers.Rollup, Encoding.UTF8.GetString(subject)) : null)
        ?? (headers.Features.HasFlag(PublishFeatures.Scheduler) ? CheckEnding(message.Headers, Encoding.UTF8.GetString(subject)) : null);

    private ApiError? CheckIncrement(in PublishedMessage message, in PublishHeaders headers) =>
        PublishHeaders.ReadInteger(HeaderBlock.FindText(message.Headers, "Nats-Incr"u8)) is null ? MessageIncrInvalid
        : !config.IsCounter ? MessageIncrDisabled
        : !message.Payload.IsEmpty ? MessageIncrPayload
        : headers.Rollup != Rollup.None || HeaderBlock.LinesOf(message.Headers).IndexOf("\r\nNats-Expected-"u8) >= 0 ? MessageIncrInvalid
        : null;

    private ApiError? CheckTtl(ReadOnlySpan<byte> headers) => !config.AllowTtl ? MessageTTLDisabled : MessageTtl.Of(headers) is null ? MessageTTLInvalid : null;

    private ApiError? CheckSchedule(ReadOnlySpan<byte> headers, Rollup rollup, string subject)
    {
        var target = HeaderBlock.FindText(headers, "Nats-Schedule-Target"u8);
        var ttl = HeaderBlock.Find(headers, "Nats-Schedule-TTL"u8);
        return !config.AllowSchedules ? MessageSchedulesDisabled
            : !MessageSchedule.TryFindZone(headers, out _) ? MessageSchedulesTimeZoneInvalid
            : MessageSchedule.Read(headers) is not { CanFire: true } ? MessageSchedulesPatternInvalid
            : !ttl.IsEmpty && MessageTtl.Parse(ttl) is null ? MessageSchedulesTTLInvalid
            : HeaderBlock.FindText(headers, "Nats-Schedule-Rollup"u8) is not (null or "sub") ? MessageSchedulesRollupInvalid
            : !ttl.IsEmpty && !config.AllowTtl ? MessageTTLDisabled
            : target is null || target == subject || !IsOwn(target) ? MessageSchedulesTargetInvalid
            : NewRecord.CheckSubject(Transform(HeaderBlock.Find(headers, "Nats-Schedule-Target"u8))) != RecordFault.None ? MessageSchedulesTargetInvalid
            : HeaderBlock.FindText(headers, "Nats-Schedule-Source"u8) is { } source && (source == subject || source == target || !IsOwn(source))
                ? MessageSchedulesSourceInvalid
            : rollup is Rollup.None or Rollup.Subject ? null
            : MessageSchedulesRollupInvalid;
    }

    /// <summary>A client may use the headers of a schedule's copy only to end the schedule of another subject.</summary>
    private ApiError? CheckEnding(ReadOnlySpan<byte> headers, string subject) =>
        HeaderBlock.FindText(headers, "Nats-Schedule-Next"u8) != "purge" || HeaderBlock.FindText(headers, "Nats-Scheduler"u8) is not { } schedule
            || schedule == subject || !IsLiteral(schedule) ? MessageSchedulesSchedulerInvalid
        : config.AllowSchedules ? null
        : MessageSchedulesDisabled;

    private bool IsOwn(string subject) => IsLiteral(subject) && config.Subjects.Any(pattern => Wildcards.Covers(pattern, subject));

    /// <summary>Adds the headers that the stream's rules imply, and takes out those that were meant for the way to the stream.</summary>
    private ReadOnlySpan<byte> Complete(ReadOnlySpan<byte> block, in PublishHeaders headers)
    {
        // A message that expired before the marker of its subject would leave no marker of its own.
        var shortest = config.MarkerTtl.Ticks / TimeSpan.TicksPerSecond;
        if (shortest > 0 && config.MaxMessagesPerSubject != 1 && MessageTtl.Of(block)?.TotalSeconds < shortest)
        {
            block = HeaderBlock.Rewrite(block, string.Create(CultureInfo.InvariantCulture, $"Nats-TTL: {shortest}\r\n"), "Nats-TTL:");
        }

        if (headers.Features.HasFlag(PublishFeatures.Schedule) && headers.Rollup == Rollup.None)
        {
            block = HeaderBlock.Rewrite(block, "Nats-Rollup: sub\r\n");
        }

        return headers.Features.HasFlag(PublishFeatures.Passing) ? HeaderBlock.Rewrite(block, "", "Nats-Trace-", ApiLevels.RequiredHeader) : block;
    }
}
