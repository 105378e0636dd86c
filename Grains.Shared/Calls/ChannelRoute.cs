using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Shared.Calls;

/// <summary>
/// The route to one channel. It remembers where the channel was found, so consecutive calls take the same path and keep their order. One caller at a time,
/// except for <see cref="Run"/>.
/// </summary>
public sealed class ChannelRoute
{
    private readonly ChannelName _channel;
    private readonly IGrainFactory _grains;
    private readonly IChannelPorts _locals;
    private readonly TimeProvider _time;
    private IChannelPort? _local;
    private Task<PublishResult?>? _creation;

    internal ChannelRoute(ChannelName channel, IGrainFactory grains, IChannelPorts locals, TimeProvider time)
    {
        _channel = channel;
        _grains = grains;
        _locals = locals;
        _time = time;
    }

    /// <inheritdoc cref="IChannelPort.IsOnlyReplica"/>
    public bool IsOnlyReplica => _local is { IsOnlyReplica: true };

    /// <summary>
    /// Sends a batch, which is answered when a quorum has it on disk. Processing may wait for <see cref="Run"/>, so this may be called under a lock. A failure
    /// is thrown when the result is awaited.
    /// </summary>
    public ValueTask<PublishResult> Append(BatchBytes batch)
    {
        try
        {
            _local ??= _locals.Find(_channel);
            return _local is not null ? new(_local.Enqueue(batch)) : new(CreateAndAppendAsync(batch));
        }
        catch (Exception exception)
        {
            return ValueTask.FromException<PublishResult>(exception);
        }
    }

    /// <summary>Processes the batches queued in this process, on this thread unless another thread is already doing so. Do not call under a lock.</summary>
    public void Run() => _local?.Run();

    /// <summary>
    /// Looks the channel up again: it may have ended, or have come to this process. The old reference is replaced without being cleared first, so a thread that
    /// is about to run the channel still finds one.
    /// </summary>
    public void FindAgain()
    {
        _local = _locals.Find(_channel);
        _creation = null;
    }

    /// <summary>
    /// Creates a channel that is unknown here, then appends the batch. Creation is requested before the first await, so that a client's new channels are
    /// decided in the order in which it published to them.
    /// </summary>
    private async Task<PublishResult> CreateAndAppendAsync(BatchBytes batch) =>
        await (_creation ??= _locals.CreateAsync(_channel)) ?? await AskGrainAsync(batch);

    /// <summary>Publishes through the channel's grain. While this silo or the leader's is being replaced, the batch goes over a link instead.</summary>
    private async Task<PublishResult> AskGrainAsync(BatchBytes batch)
    {
        if (_locals.IsAbsent(_channel))
        {
            return PublishResult.Absent;
        }

        try
        {
            var call = _grains.GetChannel(_channel.Value).PublishAsync(batch);
            var result = _locals.HasReplicas ? await new LeaderSearch(_time).WatchAsync(call.AsTask(), () => _locals.IsAbsent(_channel)) : await call;
            return result.Retry == PublishRetry.Elsewhere ? (await _locals.TryForwardAsync(_channel, batch))?.After(result) ?? result : result;
        }
        catch (Exception exception) when (exception.IsPassing())
        {
            if (await _locals.TryForwardAsync(_channel, batch) is not { } forwarded)
            {
                throw;
            }

            return forwarded.After(PublishResult.Lost);
        }
    }
}
