using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>Log lines of the streaming side of the gateway.</summary>
internal static partial class StreamingLog
{
    [LoggerMessage(3001, LogLevel.Error, "Session lookup of client {Client} failed")]
    public static partial void LookupFailed(ILogger logger, Exception exception, ClientId client);

    [LoggerMessage(3002, LogLevel.Error, "Streaming request on {Subject} failed")]
    public static partial void RequestFailed(ILogger logger, Exception exception, string subject);

    [LoggerMessage(3003, LogLevel.Warning, "Acknowledgements of subscription {Subscription} were lost; its messages are redelivered")]
    public static partial void AcksLost(ILogger logger, Exception exception, string subscription);

    [LoggerMessage(3004, LogLevel.Warning, "Registration of this gateway failed, retrying")]
    public static partial void RegistrationFailed(ILogger logger, Exception exception);

    [LoggerMessage(3005, LogLevel.Warning, "Streaming request on {Subject} dropped: too many requests are waiting on its connection")]
    public static partial void RequestDropped(ILogger logger, string subject);

    [LoggerMessage(3012, LogLevel.Error, "{Connection} - Publish Violation - Channel {Channel}, which it may not publish to, in a message on {Subject}")]
    public static partial void ForeignChannel(ILogger logger, IPublisher connection, string channel, string subject);

    [LoggerMessage(3006, LogLevel.Trace, "[Client:{Client}] Received message from publisher subj={Channel} guid={Guid}")]
    public static partial void Received(ILogger logger, string client, string channel, string guid);

    [LoggerMessage(3007, LogLevel.Trace, "Acking Publisher subj={Channel} guid={Guid}")]
    public static partial void Acknowledged(ILogger logger, ChannelName channel, string guid);

    [LoggerMessage(3008, LogLevel.Trace, "{Verb} msg to inbox={Inbox}, subject={Channel}, seq={Sequence}")]
    public static partial void Delivered(ILogger logger, string verb, string inbox, ChannelName channel, ulong sequence);

    [LoggerMessage(3011, LogLevel.Debug, "Streaming request on {Subject} timed out: the cluster is unreachable or slow")]
    public static partial void RequestGivenUp(ILogger logger, string subject);

    [LoggerMessage(3015, LogLevel.Debug, "Session of client {Client} left open after the client gave up")]
    public static partial void SessionLeft(ILogger logger, Exception exception, ClientId client);

    [LoggerMessage(3010, LogLevel.Error, "Publish lost while its client was being looked up")]
    public static partial void PublishFailed(ILogger logger, Exception exception);

    [LoggerMessage(3009, LogLevel.Trace, "Processing ack for subid={Subscription}, seq={Sequence}")]
    public static partial void AckReceived(ILogger logger, SubscriptionId subscription, ulong sequence);

    [LoggerMessage(
        3016,
        LogLevel.Warning,
        "Other servers have the cluster id of this one, which leaves {Claimed} until it is restarted; set streaming: false, or another cluster_id")]
    public static partial void LeftToOthers(ILogger logger, ClaimedChannels claimed);

    [LoggerMessage(
        3017,
        LogLevel.Error,
        "A server with another store answers the same streaming clients as this one, so each store gets only a part of the messages; "
            + "the servers of an ft_group must share one store, and any other group or partition needs another cluster_id")]
    public static partial void RivalFound(ILogger logger);

    [LoggerMessage(3014, LogLevel.Error, "Decryption failed for message {Sequence} of channel {Channel}; the message is not delivered")]
    public static partial void NotDecrypted(ILogger logger, ChannelName channel, ulong sequence);
}
