using Bayou.Grains.Channels;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Whether this silo is sure to lead a channel. If it is not, there may be another leader: deliveries go on once the others have said that there is none. In
/// the turns of a delivery.
/// </summary>
/// <param name="channel">The channel.</param>
/// <param name="onAnswer">The others have answered: it is worth looking again.</param>
/// <param name="onFailed">Something went wrong that should not.</param>
internal sealed class LeaseCheck(ChannelReplica channel, Action onAnswer, Action<Exception> onFailed)
{
    /// <summary>How often to ask, while it cannot be sure.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private bool _isAsking;

    /// <summary>The other replicas did not confirm that this silo leads. They are asked again at the next check.</summary>
    public bool IsDenied { get; private set; }

    public bool IsSureToLead()
    {
        if (channel.HoldsLease)
        {
            IsDenied = false;
            return true;
        }

        if (!_isAsking)
        {
            _ = AskAsync();
        }

        return false;
    }

    private async Task AskAsync()
    {
        _isAsking = true;
        try
        {
            await channel.ConfirmLeadingAsync();
        }
        catch (ReplicaUnavailableException)
        {
            // The other replicas did not confirm, so there may well be another leader.
        }
        catch (Exception exception)
        {
            onFailed(exception);
        }

        _isAsking = false;
        IsDenied = !channel.HoldsLease;
        onAnswer();
    }
}
