using System.Buffers;
using NATS.Client.Core;

namespace Bayou.Import.RunningServer;

/// <summary>A subscription whose handler gets header blocks as they were sent. It runs on the reading thread.</summary>
public sealed class RawListener(INatsConnection connection, string subject, RawHandler handler)
    : NatsSubBase(connection, connection.SubscriptionManager, subject, queueGroup: null, opts: null), IAsyncDisposable
{
    protected override ValueTask ReceiveInternalAsync(
        string subject, string? replyTo, ReadOnlySequence<byte>? headersBuffer, ReadOnlySequence<byte> payloadBuffer)
    {
        handler(subject, replyTo ?? "", headersBuffer?.ToArray() ?? [], payloadBuffer.ToArray());
        return ValueTask.CompletedTask;
    }

    protected override void TryComplete()
    {
        // There is no queue to complete.
    }
}
