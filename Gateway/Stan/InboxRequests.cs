using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Stan;

/// <summary>Sends heartbeat requests to clients' inboxes and waits for any reply.</summary>
internal sealed class InboxRequests : IInternalSubscriber
{
    private readonly AwaitedReplies<ulong, RequestOutcome> _waiting = new();
    private readonly InternalPublishers _replies;
    private readonly TimeProvider _time;
    private readonly string _prefix;
    private readonly SubjectRouter _router;
    private readonly Lock _gate = new();
    private InternalSubscription? _subscription;
    private int _listenCount;
    private ulong _lastNumber;

    public InboxRequests(GatewayId gateway, InternalPublishers replies, SubjectRouter router, TimeProvider time)
    {
        _replies = replies;
        _time = time;
        _prefix = string.Create(CultureInfo.InvariantCulture, $"_INBOX.bayougw{gateway}.");
        _router = router;
    }

    /// <summary>Stays subscribed to the replies until <see cref="StopListening"/> is called as often, instead of subscribing for each request.</summary>
    public void Listen()
    {
        lock (_gate)
        {
            // The client that answers may be connected to another server.
            _subscription ??= _router.Subscribe(Encoding.UTF8.GetBytes(_prefix + "*"), this, scope: InterestScope.Cluster);
            _listenCount++;
        }
    }

    public void StopListening()
    {
        lock (_gate)
        {
            if (--_listenCount == 0)
            {
                _router.Unsubscribe(_subscription!);
                _subscription = null;
            }
        }
    }

    public async Task<RequestOutcome> RequestAsync(string inbox, TimeSpan timeout)
    {
        var number = Interlocked.Increment(ref _lastNumber);
        using var awaited = _waiting.Expect(number);
        Listen();
        try
        {
            var replyTo = Encoding.UTF8.GetBytes(_prefix + number.ToString(CultureInfo.InvariantCulture));
            if (_replies.Send(Encoding.UTF8.GetBytes(inbox), replyTo, payload: []) == 0)
            {
                return RequestOutcome.NoResponders;
            }

            return await awaited.Reply.WaitAsync(TimerRange.Fit(timeout), _time);
        }
        catch (TimeoutException)
        {
            return RequestOutcome.TimedOut;
        }
        finally
        {
            StopListening();
        }
    }

    public void OnMessage(in PublishedMessage message)
    {
        if (Utf8Parser.TryParse(message.Subject[_prefix.Length..], out ulong number, out _))
        {
            // A 503 status means no responders; it comes back to the inbox like any reply.
            _waiting.Answer(number, message.Headers.StartsWith("NATS/1.0 503"u8) ? RequestOutcome.NoResponders : RequestOutcome.Replied);
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each reply is handled on arrival.
    }
}
