using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Shared.Calls;

/// <summary>Routes acks to one subscription, or to the part of a wildcard subscription that is on one channel.</summary>
public sealed class AckRoute
{
    private readonly SubscriptionId _subscription;
    private readonly Func<AckBatch, Task> _askGrain;
    private readonly IChannelPorts? _locals;
    private readonly TimeProvider _time;

    /// <summary>With <paramref name="locals"/>, acks go through the replica in this process, if there is one; otherwise they go to a grain.</summary>
    internal AckRoute(SubscriptionId subscription, Func<AckBatch, Task> askGrain, IChannelPorts? locals, TimeProvider time)
    {
        _subscription = subscription;
        _askGrain = askGrain;
        _locals = locals;
        _time = time;
    }

    /// <summary>Sends acks, and completes when they are accepted. Duplicate acks are harmless, so it retries while the channel's leader changes.</summary>
    public async Task SendAsync(AckBatch acks)
    {
        try
        {
            await AskAsync(acks);
        }
        catch (Exception exception) when (exception.IsPassing())
        {
            await SendAgainAsync(acks);
        }
    }

    private Task SendAgainAsync(AckBatch acks) => LeaderCalls.RetryAsync(_time, () => AskAsync(acks));

    private async Task AskAsync(AckBatch acks)
    {
        try
        {
            if (_locals is null || !await _locals.TryAcknowledgeAsync(_subscription, acks))
            {
                await _askGrain(acks);
            }
        }
        catch (Exception exception) when (_locals is not null && exception.IsPassing())
        {
            if (!await _locals.TryForwardAsync(_subscription, acks))
            {
                throw;
            }
        }
    }
}
