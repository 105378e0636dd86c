using System.Collections.Concurrent;
using System.Net;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Clients;

/// <summary>The connected clients, the most recently closed connections, and the traffic totals of all connections.</summary>
internal sealed class ConnectionRegistry(int maxClosedCount)
{
    /// <summary>How long a full server retries for a slot: a client may reconnect before the server notices that its old connection has closed.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentDictionary<ulong, ClientConnection> _open = new();
    private readonly Queue<ClosedConnection> _closed = new();
    private readonly Lock _gate = new();
    private int _openCount;
    private long _totalCount;
    private ConnectionTotals _closedClientTotals;

    /// <summary>Raised when a client has logged in. Handlers must neither block nor throw.</summary>
    public event Action<ClientConnection>? LoggedIn;

    /// <summary>Raised when a client's connection has ended. Handlers must neither block nor throw.</summary>
    public event Action<ClientConnection>? Closed;

    public ConnectionLedger Ledger { get; } = new();

    public RefusalCounts Refusals { get; } = new();

    public int OpenCount => Volatile.Read(ref _openCount);

    /// <summary>Connections accepted since the start.</summary>
    public long TotalCount => Interlocked.Read(ref _totalCount);

    public IEnumerable<ClientConnection> Open => _open.Select(static pair => pair.Value);

    /// <summary>Registers the client; false if that would exceed <paramref name="maxCount"/> clients.</summary>
    public async Task<bool> TryAddAsync(ClientConnection connection, int maxCount, TimeProvider time)
    {
        Interlocked.Increment(ref _totalCount);
        for (var asked = time.GetTimestamp(); !TryTakeRoom(maxCount);)
        {
            if (time.GetElapsedTime(asked) >= Timeout)
            {
                return false;
            }

            await Task.Delay(Pause, time);
        }

        connection.Account.TryEnter();
        return _open.TryAdd(connection.Id.Value, connection);
    }

    /// <summary>Frees the slot of an added connection as soon as its client is gone, so that the remaining cleanup does not keep new clients out.</summary>
    public void GiveRoom(ClientConnection connection)
    {
        connection.Account.Close();
        Interlocked.Decrement(ref _openCount);
    }

    public bool TryFind(ulong id, out ClientConnection? connection) => _open.TryGetValue(id, out connection);

    public void OnLoggedIn(ClientConnection connection) => LoggedIn?.Invoke(connection);

    public void Remove(ClientConnection connection, ClosedConnection closed)
    {
        lock (_gate)
        {
            _open.TryRemove(connection.Id.Value, out _);
            var totals = ConnectionTotals.Of(connection);
            _closedClientTotals = _closedClientTotals.Add(totals);
            connection.Account.ClosedTotals = connection.Account.ClosedTotals.Add(totals);
            _closed.Enqueue(closed);
            while (_closed.Count > maxClosedCount)
            {
                _closed.Dequeue();
            }
        }

        Closed?.Invoke(connection);
    }

    private bool TryTakeRoom(int maxCount)
    {
        if (Interlocked.Increment(ref _openCount) <= maxCount)
        {
            return true;
        }

        Interlocked.Decrement(ref _openCount);
        return false;
    }

    /// <summary>Traffic totals for each account that has had a connection.</summary>
    public Dictionary<Account, ConnectionTotals> GetAccountTotals(IEnumerable<Account> accounts)
    {
        lock (_gate)
        {
            var totals = accounts.ToDictionary(static account => account, static account => account.ClosedTotals);
            foreach (var connection in Open)
            {
                totals[connection.Account] = totals.GetValueOrDefault(connection.Account).Add(ConnectionTotals.Of(connection));
            }

            return totals;
        }
    }

    public ClosedConnection[] SnapshotClosed()
    {
        lock (_gate)
        {
            return [.. _closed];
        }
    }

    /// <summary>
    /// Traffic totals of all connections, open and closed. The totals never decrease, which would look like a restart: a connection that closes
    /// meanwhile counts as either open or closed.
    /// </summary>
    public ConnectionTotals GetTotals()
    {
        var (clients, routes) = GetTotalsByKind();
        return clients.Add(routes);
    }

    /// <inheritdoc cref="GetTotals"/>
    public (ConnectionTotals Clients, ConnectionTotals Routes) GetTotalsByKind()
    {
        lock (_gate)
        {
            return (Open.Aggregate(_closedClientTotals, static (sum, client) => sum.Add(ConnectionTotals.Of(client))), Ledger.GetPeerTotals());
        }
    }
}

/// <summary>Summary of a connection that has ended.</summary>
internal sealed record ClosedConnection(
    ConnectionId Id,
    string Account,
    IPEndPoint? RemoteEndPoint,
    ConnectionEncryption? Encryption,
    ConnectOptions Options,
    ConnectionStatistics Statistics,
    ConnectionTotals Totals,
    Moment LastActivity,
    string[] Subjects,
    ClosedReason Reason);
