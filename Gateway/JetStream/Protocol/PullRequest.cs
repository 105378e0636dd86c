using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The body of <c>CONSUMER.MSG.NEXT</c>, and what follows <c>+NXT</c> in an ack: a number of messages, or JSON.</summary>
internal sealed record PullRequest
{
    /// <summary>Messages wanted; at least one.</summary>
    public long Batch { get; init => field = Math.Max(value, 1); } = 1;

    /// <summary>How long the request may wait; zero for as long as its reply inbox has a subscriber. A negative time is over at once.</summary>
    public TimeSpan Expires { get; init => field = value < TimeSpan.Zero ? TimeSpan.FromTicks(1) : value; }

    /// <summary>Most bytes to deliver; zero for no limit.</summary>
    public long MaxBytes { get; init; }

    /// <summary>Whether the request takes only the messages that are available now, and does not wait for more.</summary>
    public bool NoWait { get; init; }

    public TimeSpan IdleHeartbeat { get; init; }

    /// <summary>The priority group, whose policy looks at the four fields that follow.</summary>
    public string? Group { get; init => field = Optional.Of(value); }

    public long MinPending { get; init; }

    public long MinAckPending { get; init; }

    [JsonPropertyName("id")]
    public string? PinId { get; init => field = Optional.Of(value); }

    public int Priority { get; init; }

    public PullOrder ToOrder(string inbox) => new(inbox, (int)Math.Min(Batch, int.MaxValue), MaxBytes, Expires, !NoWait, IdleHeartbeat)
    {
        Rank = Group is null ? null : new PullRank(Group, PinId ?? "", MinPending, MinAckPending, Priority),
    };

    /// <summary>Reads a body. A body that is neither a number nor JSON asks for one message.</summary>
    /// <returns>The status to reply with if the request is refused; otherwise null.</returns>
    public static byte[]? Read(ReadOnlySpan<byte> body, ConsumerConfig consumer, out PullRequest request)
    {
        request = new();
        body = body.Trim(" \t\r\n"u8);
        if (body is not [(byte)'{', ..])
        {
            request = Utf8Parser.TryParse(body, out long batch, out var length) && length == body.Length ? new() { Batch = batch } : request;
        }
        else if (ApiJson.TryRead<PullRequest>(body, out var read))
        {
            request = read;
        }
        else
        {
            return Status("400 Bad Request - invalid JSON");
        }

        var refusal = FindRefusal(request, consumer)
            ?? (body is [(byte)'{', ..] && FindWrongRank(request, consumer) is { } reason ? $"400 Bad Request - {reason}" : null);
        return refusal is null ? null : Status(refusal);
    }

    private static string? FindWrongRank(PullRequest request, ConsumerConfig consumer) => request switch
    {
        not { MinPending: 0, MinAckPending: 0 } when consumer.Priority != PullPriority.Overflow => "Not a Overflow Priority consumer",
        { PinId: not null } when consumer.Priority != PullPriority.PinnedClient => "Not a Pinned Client Priority consumer",
        { Priority: < 0 or > 9 } => "Priority must be between 0 and 9",
        _ when consumer.PriorityGroups is null => null,
        { Group: null } => "Priority Group missing",
        _ => consumer.PriorityGroups.Contains(request.Group) ? null : "Invalid Priority Group",
    };

    private static string? FindRefusal(PullRequest request, ConsumerConfig consumer) => consumer switch
    {
        { IsPush: true } => "409 Consumer is push based",
        _ when request.IdleHeartbeat > TimeSpan.Zero && request.IdleHeartbeat * 2 > request.Expires => "400 Bad Request - heartbeat value too large",
        { MaxRequestBatch: > 0 and var most } when request.Batch > most => $"409 Exceeded MaxRequestBatch of {most}",
        _ when consumer.MaxRequestExpires > TimeSpan.Zero && request.Expires > consumer.MaxRequestExpires =>
            $"409 Exceeded MaxRequestExpires of {GoFormat.Duration(consumer.MaxRequestExpires)}",
        { MaxRequestBytes: > 0 and var most } when request.MaxBytes > most => $"409 Exceeded MaxRequestMaxBytes of {most}",
        _ => null,
    };

    private static byte[] Status(string text) => Encoding.UTF8.GetBytes($"NATS/1.0 {text}\r\n\r\n");
}

/// <summary>Headers of the status messages that a consumer sends to its clients.</summary>
internal static class ConsumerStatus
{
    /// <summary>Buffer size that fits any status with numbers.</summary>
    public const int MaxBytes = 160;

    /// <summary>No message is available for a no-wait pull.</summary>
    public static ReadOnlySpan<byte> NoMessages => "NATS/1.0 404 No Messages\r\n\r\n"u8;

    public static ReadOnlySpan<byte> RequestsPending => "NATS/1.0 408 Requests Pending\r\n\r\n"u8;

    public static ReadOnlySpan<byte> ExceededMaxWaiting => "NATS/1.0 409 Exceeded MaxWaiting\r\n\r\n"u8;

    public static ReadOnlySpan<byte> ConsumerDeleted => "NATS/1.0 409 Consumer Deleted\r\n\r\n"u8;

    public static ReadOnlySpan<byte> LeadershipChange => "NATS/1.0 409 Leadership Change\r\n\r\n"u8;

    public static ReadOnlySpan<byte> PinMismatch => "NATS/1.0 423 Nats-Pin-Id mismatch\r\n\r\n"u8;

    /// <summary>Asks a client to send an empty reply once it has read up to here.</summary>
    public static ReadOnlySpan<byte> FlowControlRequest => "NATS/1.0 100 FlowControl Request\r\n\r\n"u8;

    /// <summary>Writes an idle heartbeat with the consumer sequence and stream sequence of the last message sent.</summary>
    public static int WriteIdleHeartbeat(Span<byte> target, ulong inConsumer, ulong inStream) => Length(
        Utf8.TryWrite(target, $"NATS/1.0 100 Idle Heartbeat\r\nNats-Last-Consumer: {inConsumer}\r\nNats-Last-Stream: {inStream}\r\n\r\n", out var length),
        length);

    /// <summary>The idle heartbeat while a <see cref="FlowControlRequest"/> is unanswered and may have been lost.</summary>
    public static byte[] Stalled(ulong inConsumer, ulong inStream, string question) => Encoding.UTF8.GetBytes(string.Create(
        CultureInfo.InvariantCulture,
        $"NATS/1.0 100 Idle Heartbeat\r\nNats-Last-Consumer: {inConsumer}\r\nNats-Last-Stream: {inStream}\r\nNats-Consumer-Stalled: {question}\r\n\r\n"));

    /// <summary>Writes the status of an expired pull. Like those below, it carries the messages and bytes that the pull had left.</summary>
    public static int WriteRequestTimeout(Span<byte> target, long messages, long bytes) => WriteEnd(target, "408 Request Timeout", messages, bytes);

    /// <summary>The next message does not fit into the bytes that were asked for.</summary>
    public static int WriteMessageTooLarge(Span<byte> target, long messages, long bytes) =>
        WriteEnd(target, "409 Message Size Exceeds MaxBytes", messages, bytes);

    public static int WriteServerShutdown(Span<byte> target, long messages, long bytes) => WriteEnd(target, "409 Server Shutdown", messages, bytes);

    public static int WriteBatchCompleted(Span<byte> target, long messages, long bytes) => WriteEnd(target, "409 Batch Completed", messages, bytes);

    public static int WritePinLost(Span<byte> target, long messages, long bytes) => WriteEnd(target, "423 Nats-Wrong-Pin-Id", messages, bytes);

    private static int WriteEnd(Span<byte> target, string status, long messages, long bytes) => Length(
        Utf8.TryWrite(target, $"NATS/1.0 {status}\r\nNats-Pending-Messages: {messages}\r\nNats-Pending-Bytes: {bytes}\r\n\r\n", out var length),
        length);

    private static int Length(bool isWritten, int length) => isWritten ? length : throw new ArgumentException("There is no room for the status.");
}
