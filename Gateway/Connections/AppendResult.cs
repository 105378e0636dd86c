namespace Bayou.Gateway.Connections;

/// <summary>Results of an append to an <see cref="OutboundQueue"/>.</summary>
internal enum AppendResult
{
    /// <summary>Nothing: the connection is closed or the subscription has ended.</summary>
    Refused,

    /// <summary>The bytes are queued, and the caller need not flush: a flush is already owed or a write is under way.</summary>
    Queued,

    /// <summary>The bytes are queued, and the caller owes a <see cref="OutboundQueue.Flush"/>.</summary>
    FlushOwed,

    /// <summary>The bytes are queued beyond the limit: the client is a slow consumer and must be closed.</summary>
    Overflow,
}
