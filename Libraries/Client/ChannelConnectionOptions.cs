namespace Bayou.Client;

/// <summary>How a <see cref="ChannelConnection"/> presents itself to the server, and how long it waits.</summary>
public sealed record ChannelConnectionOptions
{
    /// <summary>The server's cluster id.</summary>
    public string ClusterId { get; init; } = "test-cluster";

    /// <summary>
    /// The id of this client: letters, digits, <c>-</c> and <c>_</c>. No two connected clients have the same id. A durable subscription outside a queue group
    /// belongs to the id, so set one to resume such a subscription. Generated if not given.
    /// </summary>
    public string? ClientId { get; init; }

    /// <summary>Subject prefix of the connect request. Set it if the server does not use the default.</summary>
    public string DiscoverPrefix { get; init; } = "_STAN.discover";

    /// <summary>How long the server may take to answer any request but a publish.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a publish may take until the message is stored, including all interruptions.</summary>
    public TimeSpan PublishTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How often the server is asked whether it still knows this client.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Most publishes that may wait for their acknowledgement at one time; further publishes wait for room.</summary>
    public int MaxPublishesInFlight { get; init; } = 16384;
}
