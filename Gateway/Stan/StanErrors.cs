using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Stan;

/// <summary>Error texts of the STAN protocol, byte for byte: users match on them.</summary>
internal static class StanErrors
{
    public const string InvalidConnect = "stan: invalid connection request";
    public const string InvalidClientId = "stan: invalid clientID: only alphanumeric and `-` or `_` characters allowed";
    public const string InvalidPublish = "stan: invalid publish request";
    public const string InvalidSubscribe = "stan: invalid subscription request";
    public const string MissingClient = "stan: clientID missing";
    public const string InvalidAckWait = "stan: invalid ack wait time, should be >= 1s";
    public const string InvalidMaxInFlight = "stan: invalid MaxInflight, should be >= 1";
    public const string InvalidStart = "stan: invalid start position";
    public const string InvalidSubject = "stan: invalid subject";
    public const string UnknownClient = "stan: unknown clientID";
    public const string InvalidUnsubscribe = "stan: invalid unsubscribe request";
    public const string UnknownChannel = "stan: unknown channel";
    public const string InvalidClose = "stan: invalid close request";
    public const string ClientReplaced = "client has been replaced or is no longer registered";

    /// <summary>The server's backlog is full; nothing was stored.</summary>
    public const string EnqueueTimedOut = "timed out enqueuing operation";

    /// <summary>The outcome of the operation is unknown.</summary>
    public const string LeadershipLost = "leadership lost while committing log";

    /// <summary>The error text of a pub ack. NATS Streaming clients set no expectations, so a stream refuses them only for its limits or its seal.</summary>
    public static string Of(in PublishVerdict verdict) => verdict.Reason switch
    {
        PublishRefusal.LeadershipLost => LeadershipLost,
        PublishRefusal.ChannelEnded => "stan: channel is being deleted",
        PublishRefusal.TooManyChannels => "too many channels",
        PublishRefusal.TooManyMessages => "maximum messages exceeded",
        PublishRefusal.TooManyBytes => "maximum bytes exceeded",
        PublishRefusal.TooManyOfSubject => "maximum messages per subject exceeded",
        PublishRefusal.Sealed => "stream is sealed",

        // NATS Streaming has no words of its own for the rest.
        _ => verdict.Detail.Length > 0 ? verdict.Detail : InvalidPublish,
    };
}
