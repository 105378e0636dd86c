using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Grains.Consumers;

/// <summary>Lets a subscription write to a channel other than its own.</summary>
public interface IPublishPort
{
    /// <summary>Publishes a batch, under the rules of <see cref="Interfaces.IChannelGrain.PublishAsync"/>; a channel that does not exist is created.</summary>
    Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch);

    /// <summary>Deletes a message of a stream, if the message at that sequence has this timestamp.</summary>
    Task DeleteAsync(ChannelName channel, ulong sequence, long timestamp);

    /// <summary>Reads one page of a stream; null if there is no such stream.</summary>
    Task<ScanPage?> ScanAsync(ChannelName channel, MessageScan scan) => Task.FromResult<ScanPage?>(null);
}

/// <summary>Publishes as a gateway does.</summary>
internal sealed class PublishPort(ChannelClient channels, IGrainFactory grains) : IPublishPort
{
    public Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch) => channels.AppendAsync(channel, batch);

    public Task DeleteAsync(ChannelName channel, ulong sequence, long timestamp) => LeaderCalls.RetryAsync(channels.Time, async () =>
    {
        // The stream may have been deleted and made again, with another message at that sequence.
        var stream = grains.GetStream(channel.Value);
        if ((await stream.ReadAsync(new MessageQuery(sequence)))?.Timestamp == timestamp)
        {
            await stream.RemoveAsync(sequence, isErasure: false);
        }
    });

    public Task<ScanPage?> ScanAsync(ChannelName channel, MessageScan scan) =>
        LeaderCalls.RetryAsync(channels.Time, () => grains.GetStream(channel.Value).ScanAsync(scan));
}
