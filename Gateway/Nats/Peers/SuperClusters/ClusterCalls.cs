using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>
/// Requests of one Bayou cluster to another. They belong to no account, and travel in a form that no message takes between clusters, so that no client can send
/// or see them. The answer comes back over the same connection. Any thread.
/// </summary>
/// <remarks><code>LMSG call|answer|failure verb number 0 size</code></remarks>
public sealed class ClusterCalls
{
    /// <summary>Calls of other clusters that are handled at a time. Further ones fail.</summary>
    private const int MaxHandled = 4096;

    private readonly SuperClusterMesh _mesh;
    private readonly ConcurrentDictionary<string, Func<string, byte[], Task<byte[]>>> _handlers = new(StringComparer.Ordinal);
    private readonly AwaitedReplies<(ClusterPeer Connection, string Number), byte[]> _waiting = new();
    private long _count;
    private int _handledCount;

    internal ClusterCalls(SuperClusterMesh mesh) => _mesh = mesh;

    /// <summary>Sets the handler of a verb, which is one word. It gets the name of the calling cluster and the body, on the thread pool.</summary>
    public void Handle(string verb, Func<string, byte[], Task<byte[]>> handler) => _handlers[verb] = handler;

    /// <summary>Calls one server of a cluster, and returns its answer.</summary>
    /// <exception cref="IOException">The cluster is out of reach or not Bayou's, its connection is full or has ended, or the call has failed there.</exception>
    public async Task<byte[]> CallAsync(string cluster, string verb, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        if (_mesh.Find(cluster) is not { Terms.IsBayou: true } connection)
        {
            throw new IOException($"no Bayou cluster {cluster} is in reach");
        }

        var key = (connection, Number: Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture));
        using var awaited = _waiting.Expect(key);
        return !connection.IsClosed && TrySend(connection, "call", verb, key.Number, body.Span)
            ? await awaited.Reply.WaitAsync(cancellationToken)
            : throw new IOException($"the connection to {cluster} takes no more");
    }

    /// <summary>Takes a call on an inbound connection, or its outcome on an outbound one.</summary>
    internal void OnMessage(ClusterConnection connection, in RouteMessageCommand command)
    {
        var (number, body) = (Encoding.UTF8.GetString(command.Subject), command.Payload.ToArray());
        if (!connection.IsOutbound)
        {
            _ = AnswerAsync(connection, Encoding.UTF8.GetString(command.Account), number, body);
        }
        else if (command.Origin.SequenceEqual("answer"u8))
        {
            _waiting.Answer((connection, number), body);
        }
        else
        {
            _waiting.Fail((connection, number), new IOException(Encoding.UTF8.GetString(body)));
        }
    }

    /// <summary>Fails the calls over a connection that has ended.</summary>
    internal void OnClosed(ClusterConnection connection)
    {
        foreach (var key in _waiting.Keys.Where(call => call.Connection == connection).OrderBy(static call => call.Number, StringComparer.Ordinal))
        {
            _waiting.Fail(key, new IOException($"the connection to {connection.Terms.Cluster} has ended"));
        }
    }

    private static bool TrySend(ClusterPeer connection, string kind, string verb, string number, ReadOnlySpan<byte> body)
    {
        if (connection.PendingBytes > connection.MaxPendingBytes || body.Length > connection.MaxPendingBytes)
        {
            return false;
        }

        var head = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"LMSG {kind} {verb} {number} 0 {body.Length}\r\n"));
        // Past the protocol trace, since bodies hold the messages of all accounts.
        var result = connection.Outbound.Append([.. head, .. body, .. "\r\n"u8]);
        if (result == AppendResult.FlushOwed)
        {
            connection.Outbound.Flush();
        }

        return result != AppendResult.Refused;
    }

    private async Task AnswerAsync(ClusterConnection connection, string verb, string number, byte[] body)
    {
        try
        {
            if (Interlocked.Increment(ref _handledCount) > MaxHandled || !_handlers.TryGetValue(verb, out var handler))
            {
                throw new IOException($"{_mesh.Name} does not take {verb} now");
            }

            if (!TrySend(connection, "answer", verb, number, await Task.Run(() => handler(connection.Terms.Cluster, body))))
            {
                throw new IOException($"the answer of {_mesh.Name} to {verb} exceeds max_pending");
            }
        }
        catch (Exception failure)
        {
            // Whatever has failed, the caller must not wait in vain.
            if (!TrySend(connection, "failure", verb, number, Encoding.UTF8.GetBytes(failure.Message)))
            {
                connection.Close(ClosedReason.SlowConsumerPendingBytes);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _handledCount);
        }
    }
}
