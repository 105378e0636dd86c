using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Accounts;

/// <summary>Tracks requests to an account's services that are timed at other servers, until a client of this server answers them.</summary>
internal sealed class RemoteRequests : IForwarder
{
    /// <summary>Requests that are tracked; the oldest are forgotten first. nats-server has no limit; this one amounts to a few megabytes.</summary>
    private const int MaxCount = 16 * 1024;

    private readonly Account _exporter;
    private readonly RemoteLatencies _latencies;
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], long> _begun = new(Utf8KeyComparer.Instance);
    private readonly Queue<byte[]> _oldestFirst = new();

    public RemoteRequests(Account exporter, RemoteLatencies latencies)
    {
        (_exporter, _latencies) = (exporter, latencies);
        exporter.Router.Subscribe("_R_.*.*.*.T"u8.ToArray(), this, InterestScope.Unannounced);
    }

    public void Add(byte[] replyTo, long timestamp)
    {
        lock (_gate)
        {
            _begun[replyTo] = timestamp;
            _oldestFirst.Enqueue(replyTo);
            while (_oldestFirst.Count > MaxCount)
            {
                _begun.Remove(_oldestFirst.Dequeue());
            }
        }
    }

    /// <summary>Reports the responder of a timed request. Only observes the reply, which is delivered by other means.</summary>
    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher)
    {
        if (message.Publisher?.Details is not { } responder)
        {
            return default;
        }

        long begun;
        lock (_gate)
        {
            if (!_begun.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(message.Subject, out _, out begun))
            {
                return default;
            }
        }

        _latencies.Tell(_exporter, message.Subject, begun, responder);
        return default;
    }
}
