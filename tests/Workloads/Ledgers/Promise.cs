namespace Bayou.Workloads.Ledgers;

/// <summary>The manual's promise about the messages that arrive at a destination.</summary>
/// <param name="Repeats">Whether one may arrive twice.</param>
/// <param name="OrderKey">
/// Of two messages with the same key, the one that was acknowledged before the other was published arrives first, not counting repeats; null for any order.
/// </param>
public sealed record Promise(Repeats Repeats, Func<Message, string>? OrderKey = null)
{
    public static Promise OnceInOrder { get; } = new(Repeats.Never, static message => message.Publisher);

    public static Promise Once { get; } = new(Repeats.Never);

    public static Promise AtLeastOnce { get; } = new(Repeats.Allowed);

    /// <summary>More arrivals of one message than this mean that it goes round in circles.</summary>
    public int MostArrivals { get; init; } = 200;
}

public enum Repeats
{
    Never,

    /// <summary>Only with the protocol's mark of a redelivery.</summary>
    Flagged,
    Allowed,
}
