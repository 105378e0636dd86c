using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// A subscription, or a queue group with its members: sends committed messages, takes acks, sends again. The key is
/// <see cref="SubscriptionId.ToGrainKey"/>.
/// </summary>
[Alias("Bayou.ISubscriptionGrain")]
public interface ISubscriptionGrain : IGrainWithStringKey
{
    /// <summary>Starts delivery to a member; called after its client was told that it is subscribed.</summary>
    [Alias("Start")]
    Task StartAsync(MemberId member);

    /// <summary>Takes acks, and answers when they are queued. They reach the log before any later request changes the members.</summary>
    [Alias("Ack")]
    Task AckAsync(AckBatch acks);

    /// <summary>Live figures for the monitoring pages, by member.</summary>
    [Alias("Inspect")]
    Task<SubscriptionStats> InspectAsync();
}
