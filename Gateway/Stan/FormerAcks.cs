using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Takes acks on inboxes without a prefix from the clients of other servers, such as standbys, where new inboxes get a prefix. Subscriptions outlive a change
/// of the configuration, and do not record which form their client was given. Each inbox is subscribed by itself, since a pattern for them would draw the
/// replies of all other applications. Any thread.
/// </summary>
internal sealed class FormerAcks(SubjectRouter router, AckSubscriber acks) : IInternalSubscriber
{
    private readonly Lock _gate = new();
    private readonly Dictionary<AckInbox, (InternalSubscription Subscription, int Count)> _inboxes = [];

    /// <summary>Listens until <see cref="Forget"/> is called as often: the members of a wildcard subscription share one inbox.</summary>
    public void Expect(AckInbox inbox)
    {
        lock (_gate)
        {
            _inboxes[inbox] = _inboxes.TryGetValue(inbox, out var known)
                ? (known.Subscription, known.Count + 1)
                : (router.Subscribe(Encoding.UTF8.GetBytes(inbox.ToString()), this, scope: InterestScope.Cluster), 1);
        }
    }

    public void Forget(AckInbox inbox)
    {
        lock (_gate)
        {
            if (!_inboxes.Remove(inbox, out var known))
            {
                return;
            }

            if (known.Count > 1)
            {
                _inboxes.Add(inbox, (known.Subscription, known.Count - 1));
            }
            else
            {
                router.Unsubscribe(known.Subscription);
            }
        }
    }

    public void OnMessage(in PublishedMessage message)
    {
        // This server's own clients are heard through a pattern.
        if (message.Publisher is { Kind: not ConnectionKind.Client })
        {
            acks.OnMessage(message);
        }
    }

    public void OnReadCompleted(IPublisher publisher) => acks.OnReadCompleted(publisher);
}
