using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>
/// Sends the changes of consumers that may run twice. A client may have replaced the stream before a repeat, so a repeat names the group of the stream
/// against which the request was checked. Each result is null if that stream is gone.
/// </summary>
internal sealed class ConsumerChanges(IGrainFactory grains, Func<string, string> keyOf, TimeProvider time)
{
    public Task<ConsumerChange?> PutAsync(StreamSettings stream, ConsumerSettings consumer, ConsumerIntent intent) =>
        SendAsync(stream, group => grains.GetStream(stream.Channel).PutConsumerAsync(consumer, intent, group, RequestDeadline.Left));

    /// <summary>Has a consumer go on after its ack floor.</summary>
    public Task<ConsumerChange?> RewindAsync(StreamSettings stream, string consumer) =>
        SendAsync(stream, group => grains.GetStream(stream.Channel).ResetConsumerAsync(consumer, sequence: 0, RequestDeadline.Left, group));

    private async Task<ConsumerChange?> SendAsync(StreamSettings stream, Func<ulong, Task<ConsumerChange?>> change)
    {
        if (stream.Version == 0)
        {
            // A channel of NATS Streaming has no version that tells it from a later one, so its group is looked up first.
            return await FindAsync(stream) is { } view ? await LeaderCalls.RetryAsync(time, () => change(view.Group)) : null;
        }

        try
        {
            // The first try goes by the name, so that it needs only the stream's leader, and not that of the metadata.
            return await LeaderCalls.AtMostOnceAsync(time, () => change(0));
        }
        catch (Exception failure) when (failure.IsPassing() && CallFailures.OutcomeOf(failure) == CallOutcome.Unknown)
        {
            if (await FindAsync(stream) is not { } found)
            {
                return null;
            }

            if (found.Version != stream.Version)
            {
                throw;
            }

            // A server before 0.5.0 neither reports nor checks the group. Then only the version protects the repeat.
            return await LeaderCalls.RetryAsync(time, () => change(found.Group));
        }
    }

    private Task<StreamSettings?> FindAsync(StreamSettings stream) =>
        LeaderCalls.RetryAsync(time, () => grains.GetGrain<IStreamsGrain>(0).FindAsync(keyOf(stream.Name), withGroup: true));
}
