using System.Runtime.CompilerServices;

namespace Bayou.Records;

/// <summary>
/// A message that can be stored: the gate before every log. A <see cref="RecordBatchBuilder"/> takes nothing else, and only the check makes one, so whatever
/// reaches a batch fits its format, by whichever way it came. A view over the caller's buffers.
/// </summary>
public readonly ref struct NewRecord
{
    /// <summary>Longest subject, reply subject and message id: their lengths are stored in 16 bits.</summary>
    public const int MaxNameBytes = ushort.MaxValue;

    /// <summary>Most bytes of headers and payload. A batch has to fit into one frame between servers, encrypted too.</summary>
    public const int MaxContentBytes = 180 << 20;

    /// <summary>Memory charged for a message beside its content, so that many small messages count as well.</summary>
    private const int OverheadBytes = 128;

    private NewRecord(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> messageId, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload,
        bool isEncrypted)
    {
        Subject = subject;
        ReplyTo = replyTo;
        MessageId = messageId;
        Headers = headers;
        Payload = payload;
        IsEncrypted = isEncrypted;
    }

    /// <inheritdoc cref="Record.Subject"/>
    public ReadOnlySpan<byte> Subject { get; }

    public ReadOnlySpan<byte> ReplyTo { get; }

    /// <inheritdoc cref="Record.MessageId"/>
    public ReadOnlySpan<byte> MessageId { get; }

    /// <summary>The header block with its blank line.</summary>
    public ReadOnlySpan<byte> Headers { get; }

    public ReadOnlySpan<byte> Payload { get; }

    /// <summary>Whether the content is that of a stored message, and encrypted already.</summary>
    public bool IsEncrypted { get; }

    /// <summary>Approximate memory that the message takes until it is stored.</summary>
    public int Cost => OverheadBytes + Subject.Length + ReplyTo.Length + MessageId.Length + Headers.Length + Payload.Length;

    /// <summary>Checks a message as it is to be stored, after every transform. The record is valid only without a fault.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static RecordFault Check(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> messageId, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload,
        bool isEncrypted, out NewRecord record)
    {
        var fault = !subject.IsEmpty && CheckSubject(subject) is not RecordFault.None and var ofSubject ? ofSubject
            : replyTo.Length > MaxNameBytes ? RecordFault.ReplyTooLong
            : messageId.Length > MaxNameBytes ? RecordFault.IdTooLong
            : (long)headers.Length + payload.Length > MaxContentBytes ? RecordFault.TooLarge
            : RecordFault.None;
        record = fault == RecordFault.None ? new NewRecord(subject, replyTo, messageId, headers, payload, isEncrypted) : default;
        return fault;
    }

    /// <summary>Whether a subject has a blank or a line end, and so would break the protocol line that delivers its message.</summary>
    public static bool BreaksLine(ReadOnlySpan<byte> subject) => subject.ContainsAny((byte)' ', (byte)'\t', (byte)'\n');

    /// <summary>Checks a subject alone.</summary>
    public static RecordFault CheckSubject(ReadOnlySpan<byte> subject) => subject.Length > MaxNameBytes ? RecordFault.SubjectTooLong
        : BreaksLine(subject) ? RecordFault.SubjectInvalid
        : RecordFault.None;

    /// <summary>The same check, for parts that the server has made or checked itself.</summary>
    /// <exception cref="InvalidDataException">The message cannot be stored.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static NewRecord Of(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> messageId, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload,
        bool isEncrypted = false)
    {
        if (Check(subject, replyTo, messageId, headers, payload, isEncrypted, out var record) is not RecordFault.None and var fault)
        {
            Refuse(fault);
        }

        return record;
    }

    /// <summary>A message of one batch, unchanged, for another.</summary>
    public static NewRecord Of(scoped in Record stored) =>
        new(stored.Subject, stored.ReplyTo, stored.MessageId, stored.Headers, stored.Payload, stored.IsEncrypted);

    /// <summary>The same message of a stream, as a part of a run. The buffer has <see cref="RunMark.Bytes"/>.</summary>
    public NewRecord InRun(long run, Span<byte> buffer) => new(Subject, RunMark.Write(run, buffer), MessageId, Headers, Payload, IsEncrypted);

    /// <summary>Copies the message, for one that has to wait.</summary>
    public HeldRecord Hold() => new(this);

    private static void Refuse(RecordFault fault) => throw new InvalidDataException($"a message cannot be stored: {fault.Describe()}");
}

/// <summary>A <see cref="NewRecord"/> that owns its bytes.</summary>
public sealed class HeldRecord
{
    private readonly byte[] _subject;
    private readonly byte[] _replyTo;
    private readonly byte[] _messageId;
    private readonly byte[] _headers;
    private readonly byte[] _payload;
    private readonly bool _isEncrypted;

    internal HeldRecord(in NewRecord record)
    {
        (_subject, _replyTo, _messageId) = (record.Subject.ToArray(), record.ReplyTo.ToArray(), record.MessageId.ToArray());
        (_headers, _payload, _isEncrypted) = (record.Headers.ToArray(), record.Payload.ToArray(), record.IsEncrypted);
    }

    public NewRecord Message => NewRecord.Of(_subject, _replyTo, _messageId, _headers, _payload, _isEncrypted);
}

/// <summary>Why a message cannot be stored.</summary>
public enum RecordFault
{
    None,
    SubjectTooLong,
    SubjectInvalid,
    ReplyTooLong,
    IdTooLong,
    TooLarge,
}

/// <summary>The words for each <see cref="RecordFault"/>.</summary>
public static class RecordFaults
{
    public static string Describe(this RecordFault fault) => fault switch
    {
        RecordFault.SubjectTooLong => "its subject is longer than 65535 bytes",
        RecordFault.SubjectInvalid => "its subject is invalid",
        RecordFault.ReplyTooLong => "its reply subject is longer than 65535 bytes",
        RecordFault.IdTooLong => "its id is longer than 65535 bytes",
        RecordFault.TooLarge => "it is larger than 180 MiB",
        _ => throw new ArgumentOutOfRangeException(nameof(fault)),
    };
}
