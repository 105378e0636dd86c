using System.Globalization;
using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>Answers <c>DIRECT.GET</c> with the messages themselves, plus headers that say where they are stored.</summary>
internal sealed class DirectGets(
    DirectReads reads, IGrainFactory grains, StoredMessages stored, InternalPublishers replies, CurrentSettings settings, TimeProvider time)
{
    /// <summary>A batch goes on once the client's connection has fewer bytes than this waiting to be written.</summary>
    private const long RoomBytes = 2 << 20;

    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    /// <summary>Whether a stream of this cluster answers under the name.</summary>
    public async ValueTask<bool> HasStreamAsync(string name) => (await reads.FindAsync(name)).Length > 0;

    /// <summary>Returns the only message or the status that ends the request. The messages of a batch are sent before it.</summary>
    public async Task<ApiReply> HandleAsync(ApiSubject subject, byte[] body, string replyTo)
    {
        if (await reads.FindAsync(subject.Stream) is not { Length: > 0 } streams)
        {
            return ApiReply.Status("503");
        }

        if (FindProblem(subject.Filter, body, out var request) is { } problem)
        {
            return ApiReply.Status(problem);
        }

        try
        {
            return request.Batch > 0 || request.NewestOf is not null ? await SendBatchAsync(streams, request, Encoding.UTF8.GetBytes(replyTo))
                : await reads.ReadAsync(subject.Stream, streams, request.ToQuery()) is not var (stream, found) ? ApiReply.Status("503")
                : found.Sequence > 0 && stored.Open(found) is var message ? new ApiReply(HeadersOf(stream, request, message, ""), message.Payload)
                : ApiReply.Status("404 Message Not Found");
        }
        catch (Exception exception) when (exception is InvalidDataException || exception.IsAbsence())
        {
            // An error in JSON would look like a message.
            return ApiReply.Status("503");
        }
    }

    /// <summary>Reads a request. If its subject names a message's subject, its body may not select anything itself.</summary>
    private static string? FindProblem(string filter, byte[] body, out MessageGetRequest request)
    {
        MessageGetRequest? read = null;
        var isRead = body.Length == 0 || ApiJson.TryRead(body, out read);
        request = read ?? new MessageGetRequest();
        var isAmbiguous = filter.Length > 0 && request is not { IsEmpty: true, UpToSequence: 0, UpToTime: null };
        request = filter.Length > 0 ? request with { LastOf = filter } : request;
        return !isRead ? "408 Malformed Request"
            : request.IsEmpty ? "408 Empty Request"
            : isAmbiguous || request.HasConflict || (request.NewestOf ?? request.NextOfAny)?.All(SubjectNames.IsSubject) == false ? "408 Bad Request"
            : null;
    }

    private static byte[] HeadersOf(StreamSettings stream, MessageGetRequest request, StoredMessage message, string others) =>
        request.NoHeaders ? [] : PositionHeaders.Add(message.Headers, stream.Name, message.Subject, message.Sequence, message.Timestamp, others);

    private static string Progress(ulong pending, ulong previous) =>
        string.Create(CultureInfo.InvariantCulture, $"Nats-Num-Pending: {pending}\r\nNats-Last-Sequence: {previous}");

    private static ApiReply End(MessageScan scan, ulong pending, ulong previous)
    {
        var upTo = scan.IsNewestOnly ? string.Create(CultureInfo.InvariantCulture, $"\r\nNats-UpTo-Sequence: {scan.UpTo}") : "";
        return ApiReply.Status($"204 EOB\r\n{Progress(pending, previous)}{upTo}");
    }

    private async Task<ApiReply> SendBatchAsync(StreamSettings[] streams, MessageGetRequest request, byte[] inbox)
    {
        var (room, previous, pending) = (request.MaxBytes > 0 ? request.MaxBytes : settings.Options.MaxPendingBytes, 0UL, 0UL);
        var scan = request.ToScan() with { MaxBytes = room };
        while (true)
        {
            if (await ScanAsync(streams, scan, isFirst: previous == 0) is not var (stream, page))
            {
                return previous == 0 ? ApiReply.Status("503") : End(scan, pending, previous);
            }

            // All pages of a batch come from one stream.
            streams = [stream];
            if (previous == 0 && page is { Messages: [], UpTo: 0 })
            {
                return ApiReply.Status(page.AreTooMany ? "413 Too Many Results" : scan.IsNewestOnly ? "404 No Results" : "404 Message Not Found");
            }

            var (found, outcome) = (page.PendingCount + (ulong)page.Messages.Length, default(PublishOutcome));
            if (previous > 0 && scan.IsNewestOnly && found != pending)
            {
                // Some were replaced since the last page. The answer must not look complete without them.
                return End(scan, pending, previous);
            }

            pending = found;
            var opened = Array.ConvertAll(page.Messages, stored.Open);
            var publisher = replies.Rent();
            foreach (var message in opened.TakeWhile(_ => room > 0))
            {
                var headers = HeadersOf(stream, request, message, Progress(--pending, previous) + "\r\n");
                outcome = publisher.Publish(new PublishedMessage { Subject = inbox, Headers = headers, Payload = message.Payload });
                (room, previous) = (room - message.Subject.Length - message.Headers.Length - message.Payload.Length, message.Sequence);
            }

            publisher.Flush();
            replies.Return(publisher);
            scan = scan with { From = previous + 1, Since = 0, UpTo = page.UpTo, Before = 0, Count = scan.Count - page.Messages.Length };
            if (pending == 0 || room <= 0 || scan.Count <= 0 || outcome.ReceiverCount == 0 || !await HasRoomAsync(outcome.MostPending))
            {
                return End(scan, pending, previous);
            }
        }
    }

    /// <summary>Reads a page; null if the streams are gone. A batch whose stream is lost on the way ends early, with messages pending.</summary>
    private async Task<(StreamSettings Stream, ScanPage Page)?> ScanAsync(StreamSettings[] streams, MessageScan scan, bool isFirst)
    {
        try
        {
            return await reads.AskInOrderAsync(streams, stream => LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).ScanAsync(scan)));
        }
        catch (Exception exception) when (!isFirst && exception.IsFailedCall())
        {
            return null;
        }
    }

    /// <summary>Waits for a client to read. If it does not, its batch ends early, and the number of pending messages tells it so.</summary>
    private async Task<bool> HasRoomAsync(Connection? receiver)
    {
        using var deadline = new CancellationTokenSource(LongestWait, time);
        try
        {
            if (receiver is not null)
            {
                await receiver.WaitUntilDrainedAsync(RoomBytes, deadline.Token);
            }

            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
