using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Passes requests of one kind to their handler, one at a time per client. Pings wait for nothing.</summary>
/// <param name="service">Says how long a request may take.</param>
/// <param name="replies">Sends the answers.</param>
/// <param name="handle">Answers a request.</param>
/// <param name="refusal">
/// Builds the answer for an error text. Null for pings, which are better left unanswered than refused, and which are answered even before clients are served.
/// </param>
/// <param name="afterPublishes">Whether a request waits until everything that its connection published before is answered.</param>
/// <param name="logger">Logs failed requests.</param>
internal sealed class RequestSubscriber(
    StreamingService service, InternalPublishers replies, Func<StreamingRequest, Task> handle, Func<string, IMessage>? refusal, bool afterPublishes,
    ILogger logger) : IInternalSubscriber
{
    public void OnMessage(in PublishedMessage message)
    {
        if (message.Publisher is not { } publisher || publisher is Connection { PassedUser.IsNobody: true })
        {
            return;
        }

        var connection = StanConnection.Of(publisher).Of(SenderOf(message.Payload));
        var subject = Encoding.UTF8.GetString(message.Subject);

        var request = new StreamingRequest(
            publisher, connection, Encoding.UTF8.GetString(message.ReplyTo), message.Payload.ToArray(), replies, service.NewLimit())
        {
            IsOfOtherAccount = !HeaderBlock.Find(message.Headers, "Nats-Request-Info"u8).IsEmpty,
        };

        // Captured here, on the read loop, so that the request waits for exactly the publishes that came before it.
        var publishesBefore = afterPublishes ? connection.Publishes.WhenPublishesCompletedAsync() : Task.CompletedTask;
        if (!service.TryHold(message.Payload.Length) || !(refusal is null ? connection.TryRunPing(RunAsync) : connection.TryEnqueueControl(RunAsync)))
        {
            StreamingLog.RequestDropped(logger, subject);
            Refuse(request, StanErrors.EnqueueTimedOut);
            request.Dispose();
        }

        Task RunAsync() => HandleAsync(request, publishesBefore, subject);
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each request is queued on arrival.
    }

    /// <summary>Every request names its sender in its first field: by client id, or a ping by connID.</summary>
    private static ReadOnlySpan<byte> SenderOf(ReadOnlySpan<byte> payload)
    {
        var reader = new ProtoReader(payload);
        while (reader.TryNext())
        {
            if (reader.Field == 1 && reader.IsBytes)
            {
                return reader.Bytes;
            }
        }

        return default;
    }

    private async Task HandleAsync(StreamingRequest request, Task publishesBefore, string subject)
    {
        using (request)
        {
            try
            {
                if (refusal is not null)
                {
                    await service.Serving.WaitAsync(request.GivenUp);
                }

                await publishesBefore.WaitAsync(request.GivenUp);
                await handle(request);
            }
            catch (OperationCanceledException) when (request.GivenUp.IsCancellationRequested)
            {
                StreamingLog.RequestGivenUp(logger, subject);
                Refuse(request, StanErrors.LeadershipLost);
            }
            catch (Exception exception)
            {
                StreamingLog.RequestFailed(logger, exception, subject);
                Refuse(request, StanErrors.LeadershipLost);
            }
        }
    }

    private void Refuse(StreamingRequest request, string error)
    {
        if (refusal is not null)
        {
            request.Answer(refusal(error));
        }
    }
}
