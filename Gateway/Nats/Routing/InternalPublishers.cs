using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>A pool of <see cref="InternalPublisher"/>s, through which the server sends its own messages from any thread.</summary>
public sealed class InternalPublishers(SubjectRouter router)
{
    /// <summary>Most publishers that are kept for later. One turn of a consumer can write to so many pull requests before it flushes.</summary>
    private const int MaxIdle = 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Not a <c>ConcurrentBag</c>: threads that used a bag would keep it alive, and with it a deleted account.</summary>
    private readonly ConcurrentQueue<InternalPublisher> _idle = [];

    /// <summary>Publishes one message at once, and returns the number of receivers.</summary>
    public int Send(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload)
    {
        if (subject.IsEmpty)
        {
            return 0;
        }

        var publisher = Rent();
        var receivers = publisher.Publish(subject, replyTo, payload).ReceiverCount;
        publisher.Flush();
        Return(publisher);
        return receivers;
    }

    /// <summary>Publishes one message with headers at once, without a reply subject.</summary>
    public void SendWithHeaders(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        var publisher = Rent();
        publisher.Publish(new PublishedMessage { Subject = subject, Headers = headers, Payload = payload });
        publisher.Flush();
        Return(publisher);
    }

    /// <inheritdoc cref="SendWithHeaders(ReadOnlySpan{byte}, ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    public void SendWithHeaders(string subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload) =>
        SendWithHeaders(Encoding.UTF8.GetBytes(subject), headers, payload);

    /// <summary>Sends a NATS status message: a header line without a payload.</summary>
    public void SendStatus(string subject, string status) => SendWithHeaders(subject, Encoding.ASCII.GetBytes($"NATS/1.0 {status}\r\n\r\n"), payload: []);

    /// <summary>Whether any subscription matches the subject, as far as this server can tell.</summary>
    public bool Reaches(string subject)
    {
        var publisher = Rent();
        var reaches = publisher.Reaches(Encoding.UTF8.GetBytes(subject));
        Return(publisher);
        return reaches;
    }

    /// <inheritdoc cref="InternalPublisher.ReachesServer"/>
    public bool ReachesServer(string subject)
    {
        var publisher = Rent();
        var reaches = publisher.ReachesServer(Encoding.UTF8.GetBytes(subject));
        Return(publisher);
        return reaches;
    }

    /// <inheritdoc cref="InternalPublisher.FindSubscribers"/>
    public IInternalSubscriber[] FindSubscribers(ReadOnlySpan<byte> subject)
    {
        var publisher = Rent();
        var subscribers = publisher.FindSubscribers(subject);
        Return(publisher);
        return subscribers;
    }

    /// <summary>Whether a request may be meant for the other end of a leaf connection, so that this server must not say that it has no responder.</summary>
    public bool MayBeForLeaf(in PublishedMessage request) => router.HasLeaves && (request.Publisher is LeafPeer || IsRelayed(request.Subject));

    /// <inheritdoc cref="SubjectRouter.OfferToLeaves"/>
    public IDisposable? OfferToLeaves(string subject) => router.OfferToLeaves(subject);

    /// <summary>Whether there is a subscription to exactly this subject, as far as this server can tell.</summary>
    public bool HasSubscriber(string subject)
    {
        var publisher = Rent();
        var hasSubscriber = publisher.HasSubscriber(Encoding.UTF8.GetBytes(subject));
        Return(publisher);
        return hasSubscriber;
    }

    /// <summary>As <see cref="InternalPublisher.IsListenedTo"/>, but false also where the client of a request from another account has gone.</summary>
    public bool IsHeard(ReadOnlySpan<byte> inbox, byte[]? pushGroup = null)
    {
        var publisher = Rent();
        var isHeard = publisher.IsListenedTo(inbox, pushGroup) && !publisher.IsAbandoned(inbox);
        Return(publisher);
        return isHeard;
    }

    /// <summary>
    /// Waits until a departing client has left this server and, as far as can be known, has subscribed to <paramref name="subject"/> at another. The
    /// wait for the subscription is limited, and skipped if the subject is null.
    /// </summary>
    public async Task FollowAsync(Task departure, string? subject, TimeProvider time)
    {
        await departure;
        var begun = time.GetTimestamp();
        while (subject is not null && !Reaches(subject) && time.GetElapsedTime(begun) < ConnectionReader.MoveTimeout)
        {
            await Task.Delay(Pause, time);
        }
    }

    /// <summary>Rents a publisher for the caller's exclusive use, until it is returned.</summary>
    public InternalPublisher Rent() => _idle.TryDequeue(out var publisher) ? publisher : router.CreatePublisher();

    public void Return(InternalPublisher publisher)
    {
        if (_idle.Count < MaxIdle)
        {
            _idle.Enqueue(publisher);
        }
    }

    private bool IsRelayed(ReadOnlySpan<byte> subject)
    {
        var publisher = Rent();
        var isRelayed = publisher.IsRelayed(subject);
        Return(publisher);
        return isRelayed;
    }
}
