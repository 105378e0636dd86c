using System.Collections.Concurrent;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The link to the clients when this server is itself a client of a NATS system. Internal subscriptions are repeated on the remote server, again on
/// each new connection; published messages go over the current connection.
/// </summary>
/// <param name="turn">Decides whether this server answers the remote clients; null if no other server could.</param>
internal sealed class Uplink(IResponderLease? turn = null)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<int, InternalSubscription> _subscriptions = new();
    private UplinkConnection? _connection;
    private int _lastSid;
    private bool _answers = turn is null;

    /// <summary>The current connection; null while disconnected.</summary>
    public UplinkConnection? Connection => Volatile.Read(ref _connection);

    /// <summary>Whether other servers could answer the remote clients too.</summary>
    public bool IsShared => turn is not null;

    /// <summary>Whether this server is subscribed to the remote clients' requests.</summary>
    public bool Answers => Volatile.Read(ref _answers);

    /// <summary>The subscription with this sid on the uplink; null if it has ended.</summary>
    public InternalSubscription? Find(int sid) => _subscriptions.GetValueOrDefault(sid);

    public void Add(InternalSubscription subscription)
    {
        lock (_gate)
        {
            subscription.Sid = ++_lastSid;
            _subscriptions[subscription.Sid] = subscription;
            if (IsWanted(subscription))
            {
                Tell(ClientWriter.Subscribe(subscription.Subject, subscription.Sid));
            }
        }
    }

    public void Remove(InternalSubscription subscription)
    {
        lock (_gate)
        {
            if (_subscriptions.TryRemove(subscription.Sid, out _) && IsWanted(subscription))
            {
                Tell(ClientWriter.Unsubscribe(subscription.Sid));
            }
        }
    }

    /// <summary>Uses a new connection: repeats the subscriptions on it in their original order, and sends later ones as they are added.</summary>
    public void Join(UplinkConnection connection)
    {
        lock (_gate)
        {
            Volatile.Write(ref _connection, connection);
            foreach (var subscription in InOrder().Where(IsWanted))
            {
                Tell(ClientWriter.Subscribe(subscription.Subject, subscription.Sid));
            }
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            Volatile.Write(ref _connection, null);
        }
    }

    /// <summary>
    /// Whether this server should handle a message. Another server may have taken over while this one was paused, or while the message was in
    /// transit. Null if unknown, until <see cref="ConfirmTurnAsync"/> has found out.
    /// </summary>
    public bool? Takes(InternalSubscription subscription)
    {
        if (turn is null || subscription.Scope == InterestScope.Cluster || turn.IsSure)
        {
            return true;
        }

        return turn.IsOurs ? null : false;
    }

    /// <summary>Passes the turn to another server, if this server has it.</summary>
    public void PassTurnOn()
    {
        if (turn is { IsOurs: true })
        {
            turn.PassOn();
        }
    }

    /// <inheritdoc cref="IResponderLease.ConfirmAsync"/>
    public Task ConfirmTurnAsync() => turn?.ConfirmAsync() ?? Task.CompletedTask;

    /// <summary>Starts or stops listening to the remote clients, depending on whether it is this server's turn.</summary>
    /// <returns>Whether listening has started or stopped.</returns>
    public bool TakeTurn()
    {
        lock (_gate)
        {
            if (turn is null || _answers == turn.IsOurs)
            {
                return false;
            }

            _answers = !_answers;
            foreach (var subscription in InOrder().Where(static own => own.Scope == InterestScope.ThisServer))
            {
                Tell(_answers ? ClientWriter.Subscribe(subscription.Subject, subscription.Sid) : ClientWriter.Unsubscribe(subscription.Sid));
            }

            return true;
        }
    }

    private IEnumerable<InternalSubscription> InOrder() => _subscriptions.OrderBy(static pair => pair.Key).Select(static pair => pair.Value);

    private bool IsWanted(InternalSubscription subscription) =>
        subscription.Scope == InterestScope.Cluster || (_answers && subscription.Scope is InterestScope.ThisServer or InterestScope.Expected);

    /// <summary>Sends a line. Called under the lock, to keep changes in order. Does not wait: the lines are written from the thread pool.</summary>
    private void Tell(byte[] line)
    {
        if (_connection?.Outbound.Append(line) == AppendResult.FlushOwed)
        {
            _connection.Outbound.FlushSoon();
        }
    }
}
