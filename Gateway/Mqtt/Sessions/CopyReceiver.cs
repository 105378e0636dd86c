using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Asks other systems for their copies of an account's messages of QoS 1 and 2. After a start, leaves and regions connect before the account's streams are
/// known. So it subscribes at once, and keeps what comes until then. Any thread.
/// </summary>
internal sealed class CopyReceiver : IInternalSubscriber, IDisposable
{
    /// <summary>The memory of a waiting copy besides its bytes.</summary>
    private const int OverheadBytes = 128;

    private readonly Lock _gate = new();
    private readonly SubjectRouter _router;
    private readonly InternalSubscription[] _subscriptions;
    private readonly List<(ReceivedMessage Copy, ConnectionKind From)> _early = [];
    private volatile AccountStores? _stores;
    private long _roomBytes;
    private long _droppedCount;

    /// <param name="account">The account.</param>
    /// <param name="roomBytes">The limit for the copies that wait.</param>
    public CopyReceiver(Account account, long roomBytes)
    {
        byte[] subjects = [.. SubjectRules.MqttCopyPrefix, (byte)'>'];
        (_router, _roomBytes) = (account.Router, roomBytes);
        _subscriptions = _router.HasClusters
            ? [_router.Subscribe(subjects, this), _router.Subscribe(subjects, this, scope: InterestScope.OtherClusters)]
            : [_router.Subscribe(subjects, this)];
    }

    /// <summary>Stores the copies that have waited, and all further ones. Returns the number of those that found no room.</summary>
    public long Attach(AccountStores stores)
    {
        lock (_gate)
        {
            foreach (var (copy, from) in _early)
            {
                stores.TakeCopy(new PublishedMessage { Subject = copy.Subject, Headers = copy.Headers, Payload = copy.Payload }, from);
            }

            _early.Clear();
            _stores = stores;
            return _droppedCount;
        }
    }

    public void Dispose() => Array.ForEach(_subscriptions, _router.Unsubscribe);

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (message.Publisher is { Kind: not ConnectionKind.Client and var from })
        {
            (_stores ?? Keep(message, from))?.TakeCopy(message, from);
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher) => ((IInternalSubscriber?)_stores)?.OnReadCompleted(publisher);

    /// <summary>Keeps a copy for later, unless the stores have just come, which it then returns.</summary>
    private AccountStores? Keep(in PublishedMessage message, ConnectionKind from)
    {
        lock (_gate)
        {
            _roomBytes -= OverheadBytes + message.Subject.Length + message.Headers.Length + message.Payload.Length;
            if (_stores is null && _roomBytes >= 0)
            {
                _early.Add((new(message.Subject.ToArray(), ReplyTo: [], message.Headers.ToArray(), message.Payload.ToArray()), from));
            }
            else if (_stores is null)
            {
                _droppedCount++;
            }

            return _stores;
        }
    }
}
