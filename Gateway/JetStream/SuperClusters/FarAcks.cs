using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>The inbox of an account for the acks from other clusters, on behalf of publishers whose protocol has no inbox. Any thread.</summary>
internal sealed class FarAcks : IInternalSubscriber
{
    private readonly AwaitedReplies<long, PublishVerdict?> _waiting = new();
    private readonly FarInbox _inbox = new();
    private readonly TimeProvider _time;
    private long _count;

    public FarAcks(SubjectRouter router, TimeProvider time)
    {
        _time = time;
        router.Subscribe(_inbox.Pattern, this, scope: InterestScope.Cluster);
    }

    /// <summary>Sends a message before it returns. The result is null if it is stored.</summary>
    /// <param name="run">From <see cref="RefusalNotes.TakeMark"/>.</param>
    /// <param name="trySend">Sends it with this reply subject; false if it has not left.</param>
    public async Task<PublishVerdict?> AskAsync(long run, Func<byte[], bool> trySend)
    {
        var number = Interlocked.Increment(ref _count);
        using var awaited = _waiting.Expect(number);
        if (!trySend(_inbox.SubjectOf(number, run)))
        {
            return new(Place: 0, PublishRefusal.LeadershipLost);
        }

        try
        {
            return await awaited.Reply.WaitAsync(PublishBacklog.Timeout, _time);
        }
        catch (TimeoutException)
        {
            return new(Place: 0, PublishRefusal.LeadershipLost) { IsInDoubt = true };
        }
    }

    public void OnMessage(in PublishedMessage message)
    {
        if (_inbox.NumberOf(message.Subject) is { } number)
        {
            // The home says "no responders" if it has lost the stream.
            _waiting.Answer(number, HeaderBlock.HasStatus(message.Headers) ? new(Place: 0, PublishRefusal.ChannelEnded) : PubAck.VerdictOf(message.Payload));
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each ack is handed over on arrival.
    }
}
