using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Grains.Consumers;

/// <summary>Lets a subscription publish to a channel other than its own.</summary>
public interface IPublishPort
{
    /// <summary>Publishes a batch, under the rules of <see cref="Interfaces.IChannelGrain.PublishAsync"/>; a channel that does not exist is created.</summary>
    Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch);
}

/// <summary>Publishes as a gateway does.</summary>
internal sealed class PublishPort(ChannelClient channels) : IPublishPort
{
    public Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch) => channels.AppendAsync(channel, batch);
}
