using Bayou.Replication.Peers;

namespace Bayou.Grains.Channels;

/// <summary>Frames between silos about channels, beside those of <see cref="FrameItem"/> about replicas. The values are the wire's.</summary>
internal static class ChannelFrames
{
    /// <summary>A gateway's batch, forwarded to the channel's leader.</summary>
    public const FrameItem Publish = (FrameItem)13;

    /// <summary>Answer to a publish.</summary>
    public const FrameItem PublishAnswer = (FrameItem)14;

    /// <summary>A frame about a subscription.</summary>
    public const FrameItem Subscription = (FrameItem)15;
}
