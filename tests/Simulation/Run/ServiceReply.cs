using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Simulation.Run;

/// <summary>Answer of a silo to a subscriber or an operator.</summary>
/// <param name="IsServed">True if the silo leads the channel and carried out the request; if false, the outcome is unknown.</param>
/// <param name="Result">The answer to a request to subscribe.</param>
/// <param name="Leader">Who leads the channel, if it is another silo and known.</param>
public readonly record struct ServiceReply(bool IsServed, SubscribeResult? Result = null, string? Leader = null)
{
    /// <summary>Message that a JetStream client has asked for.</summary>
    public StoredMessage? Message { get; init; }

    /// <summary>Position of a consumer.</summary>
    public ConsumerStats? Consumer { get; init; }

    /// <summary>All messages of a stream.</summary>
    public StreamScan? Scan { get; init; }

    /// <summary>Whether a batch is not stored, and has used up its number.</summary>
    public bool IsRefused { get; init; }

    public static ServiceReply Served { get; } = new(IsServed: true);

    public static ServiceReply Elsewhere(string? leader) => new(IsServed: false, Leader: leader);
}

/// <param name="Messages">The messages that a reader is shown.</param>
/// <param name="Asked">The leader's time before the read.</param>
/// <param name="Stored">The number of messages that the stream holds.</param>
public sealed record StreamScan(IReadOnlyList<StoredMessage> Messages, DateTimeOffset Asked, ulong Stored);
