namespace Bayou.Grains.Interfaces;

/// <summary>Another streaming server, or cluster, whose channels are copied (<c>bayou { mirror { } }</c>).</summary>
public sealed record MirrorOptions
{
    /// <summary>Where it is, as <c>nats://[user:password@]host:port</c>, or <c>tls://</c>; each is tried until one is there (<c>servers</c>).</summary>
    public IReadOnlyList<Uri> Servers { get; init; } = [];

    /// <summary>Its cluster id (<c>cluster_id</c>). Default empty: the same as here.</summary>
    public string ClusterId { get; init; } = "";

    /// <summary>Names and patterns of the channels that are copied (<c>channels</c>). Default all.</summary>
    public IReadOnlyList<string> Channels { get; init; } = [ChannelPattern.All];

    /// <summary>
    /// Its monitoring, such as <c>http://host:8222</c> (<c>monitoring</c>). Default null; then only channels that are named without a wildcard can be found.
    /// </summary>
    public Uri? Monitoring { get; init; }

    /// <summary>
    /// Whether a channel is to be copied. Another Bayou also lists streams (<c>*ORDERS</c>) and channels of accounts (<c>A/name</c>), to which no streaming
    /// client can subscribe under these names.
    /// </summary>
    public bool Includes(string channel) => !channel.AsSpan().ContainsAny('*', '/') && Channels.Any(pattern => ChannelPattern.Matches(pattern, channel));

    /// <summary>The name alone: there are secrets among the rest.</summary>
    public override string ToString() => nameof(MirrorOptions);
}
