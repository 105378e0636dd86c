using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Shared.Calls;

/// <summary>
/// The only access to channels for gateways and other publishers. A request goes to the replica in this process, which learns of a new leader before Orleans
/// does and forwards the request over a link. Without a local replica, the request goes to a grain.
/// </summary>
public sealed partial class ChannelClient(IGrainFactory grains, IChannelPorts locals, TimeProvider time, ILogger<ChannelClient> logger)
{
    /// <summary>Whether this process holds replicas of channels. A standalone gateway forwards everything.</summary>
    public bool HasReplicas => locals.HasReplicas;

    /// <inheritdoc cref="IChannelPorts.LossCount"/>
    public int LossCount => locals.LossCount;

    /// <summary>The clock that times calls.</summary>
    public TimeProvider Time => time;

    /// <summary>The route to one channel, for a caller that sends it many batches.</summary>
    public ChannelRoute RouteTo(ChannelName channel) => new(channel, grains, locals, time);

    /// <summary>
    /// The route for acks to a subscription or, if <paramref name="channel"/> is given, to the part of a wildcard subscription on that channel.
    /// </summary>
    public AckRoute RouteTo(SubscriptionId subscription, ChannelName? channel) => channel is { } name
        ? new(subscription, acks => grains.GetChannel(name.Value).AckAsync(acks), locals: null, time)
        : new(subscription, acks => grains.GetGrain<ISubscriptionGrain>(subscription.ToGrainKey()).AckAsync(acks), locals, time);

    /// <summary>Appends one batch, without retries: the leader stamps the batch in place, so a caller that retries needs another copy.</summary>
    public async Task<PublishResult> AppendAsync(ChannelName channel, BatchBytes batch)
    {
        var route = RouteTo(channel);
        try
        {
            var answer = route.Append(batch);
            route.Run();
            var result = await answer;

            // The answer comes on the replica's worker, and the caller's next steps must not hold that up.
            await Task.Yield();
            return result;
        }
        catch (Exception exception)
        {
            return ResultOf(channel, exception);
        }
    }

    /// <summary>Resends a batch under the same number until it is stored, is refused for good, or time is up.</summary>
    public async Task<PublishResult> AppendAgainAsync(ChannelName channel, PublishResult result, Func<ValueTask<PublishResult>> again)
    {
        var search = new LeaderSearch(time);
        while (result.Retry != PublishRetry.No && !search.IsOver(majorityIsAway: result.Retry == PublishRetry.NoQuorum || locals.IsAbsent(channel)))
        {
            await search.PauseAsync();
            try
            {
                result = (await again()).After(result);
            }
            catch (Exception exception)
            {
                result = ResultOf(channel, exception);
            }
        }

        return result;
    }

    /// <summary>Result of a batch whose call failed.</summary>
    public PublishResult ResultOf(ChannelName channel, Exception exception)
    {
        if (exception.IsFailedCall())
        {
            // The called silo is gone or silent. A retry is safe: the next leader recognises a batch that has already arrived.
            LogSiloLost(exception, channel.Described);
            return PublishResult.Lost;
        }

        LogAppendFailed(exception, channel.Described);
        return new PublishResult(0, Refusals.LeadershipLost);
    }

    /// <summary>
    /// Runs a request that needs a channel's leader, and gives it up soon if the channel is absent. Orleans would wait for a silent server much longer.
    /// </summary>
    /// <exception cref="LeaderMovedException">The channel is absent. If it became so while the request ran, the request's outcome is unknown.</exception>
    public async Task<T> UnlessAbsentAsync<T>(ChannelName channel, Func<Task<T>> request)
    {
        var search = new LeaderSearch(time);
        while (locals.IsAbsent(channel))
        {
            if (search.IsOver(majorityIsAway: true))
            {
                throw LeaderMovedException.Absent();
            }

            await search.PauseAsync();
        }

        return await search.WatchAsync(request(), () => search.IsOver(majorityIsAway: true) && locals.IsAbsent(channel));
    }

    /// <summary>Reads a message from the current state; <see cref="StoredMessage.None"/> if none matches, null if the channel does not exist.</summary>
    public async ValueTask<StoredMessage?> ReadAsync(ChannelName channel, MessageQuery query) =>
        locals.Find(channel) is { } local && await local.TryReadAsync(query) is { } found
            ? found
            : await CallAsync(channel, () => grains.GetStream(channel.Value).ReadAsync(query));

    /// <summary>Reads a message if this process leads the channel, and asks no other server for it; null otherwise.</summary>
    public ValueTask<StoredMessage?> TryReadHereAsync(ChannelName channel, MessageQuery query) => locals.Find(channel)?.TryReadAsync(query) ?? default;

    /// <inheritdoc cref="IChannelPorts.IsAbsent"/>
    public bool IsAbsent(ChannelName channel) => locals.IsAbsent(channel);

    /// <inheritdoc cref="IChannelPort.HoldsLease"/>
    public bool IsLedHere(ChannelName channel) => locals.Find(channel) is { HoldsLease: true };

    /// <summary>Passes acks to a consumer; false if the consumer does not exist or takes no acks.</summary>
    public Task<bool> AcknowledgeAsync(ChannelName channel, string consumer, ConsumerAck[] acks, bool isConfirmed) => AskConsumerAsync(
        channel,
        () => grains.GetStream(channel.Value).AcknowledgeAsync(consumer, acks, isConfirmed),
        () => locals.TryAcknowledgeAsync(channel, consumer, acks, isConfirmed));

    /// <summary>Passes a client's pull request to a consumer; false if the consumer does not exist.</summary>
    public Task<bool> PullAsync(ChannelName channel, string consumer, PullOrder order) =>
        AskConsumerAsync(channel, () => grains.GetStream(channel.Value).PullAsync(consumer, order), () => locals.TryPullAsync(channel, consumer, order));

    /// <inheritdoc cref="IChannelPorts.TryFollow"/>
    public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => locals.TryFollow(subscription, sequence, next);

    /// <summary>
    /// A consumer that is served in this process gets pulls and acks at once. For any other they go through the grain, so that they stay in order with the
    /// client's other requests, such as one for the consumer's figures. While a silo is being replaced they go over a link.
    /// </summary>
    private async Task<bool> AskConsumerAsync(ChannelName channel, Func<Task<bool?>> byGrain, Func<Task<bool>> directly) =>
        (IsLedHere(channel) && await directly()) || await AskGrainAsync(channel, byGrain, directly);

    private Task<bool> AskGrainAsync(ChannelName channel, Func<Task<bool?>> byGrain, Func<Task<bool>> byLink) => CallAsync(channel, async () =>
    {
        try
        {
            return await byGrain() == true;
        }
        catch (Exception exception) when (exception.IsPassing())
        {
            if (!await byLink())
            {
                throw;
            }

            return true;
        }
    });

    private Task<T> CallAsync<T>(ChannelName channel, Func<Task<T>> call) =>
        UnlessAbsentAsync(channel, () => LeaderCalls.RetryAsync(time, () => locals.IsAbsent(channel) ? throw LeaderMovedException.Absent() : call()));

    [LoggerMessage(3102, LogLevel.Debug, "Publish to {Channel} is looking for another leader")]
    private partial void LogSiloLost(Exception exception, string channel);

    [LoggerMessage(3101, LogLevel.Error, "Publish to {Channel} failed without an answer")]
    private partial void LogAppendFailed(Exception exception, string channel);
}
