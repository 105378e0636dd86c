namespace Bayou.Client.Streaming;

/// <summary>A message on its way into a channel.</summary>
internal sealed class PendingPublish(long number, string channel, ReadOnlyMemory<byte> payload, string messageId)
{
    public long Number => number;

    public string Channel => channel;

    public ReadOnlyMemory<byte> Payload => payload;

    public string MessageId => messageId;

    public TaskCompletionSource Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsSent { get; set; }

    /// <summary>The server answered "invalid publish request": either the message is invalid or the server does not know the client.</summary>
    public bool IsRefused { get; set; }
}
