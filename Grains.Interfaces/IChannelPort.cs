using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Interfaces;

/// <summary>A channel with a replica in this process, for the gateway in the same process.</summary>
public interface IChannelPort
{
    /// <summary>
    /// Queues a record batch under the rules of <see cref="IChannelGrain.PublishAsync"/>. Nothing may happen before
    /// <see cref="Run"/>, which is to be called without holding a lock. Continuations
    /// run on the replica's worker where it leads.
    /// </summary>
    Task<PublishResult> Enqueue(BatchBytes batch);

    /// <summary>Processes the queued batches, on this thread unless another thread is already doing so.</summary>
    void Run();

    /// <summary>
    /// Finds a message as of now, <see cref="StoredMessage.None"/> if there is none like this; null where this process is not sure to lead the channel, whose
    /// grain has to be asked then. To be called without holding a lock.
    /// </summary>
    ValueTask<StoredMessage?> TryReadAsync(MessageQuery query) => default;
}
