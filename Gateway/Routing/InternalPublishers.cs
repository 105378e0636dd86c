using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Connections;

namespace Bayou.Gateway.Routing;

/// <summary>A pool of <see cref="InternalPublisher"/>s, through which the server sends its own messages from any thread.</summary>
public sealed class InternalPublishers(SubjectRouter router)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Not a bag: the threads that used one would keep it, and with it an account that was deleted.</summary>
    private readonly ConcurrentQueue<InternalPublisher> _idle = [];

    /// <summary>Publishes one message at once; how many received it.</summary>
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

    /// <summary>The same with headers, without a subject to reply to.</summary>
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

    /// <summary>Says how things stand, as NATS does it: by a line of headers.</summary>
    public void SendStatus(string subject, string status) => SendWithHeaders(subject, Encoding.ASCII.GetBytes($"NATS/1.0 {status}\r\n\r\n"), payload: []);

    /// <summary>Whether any subscription matches the subject, as far as this server can tell.</summary>
    public bool Reaches(string subject)
    {
        var publisher = Rent();
        var reaches = publisher.Reaches(Encoding.UTF8.GetBytes(subject));
        Return(publisher);
        return reaches;
    }

    /// <summary>Whether there is a subscription to exactly this subject, as far as this server can tell.</summary>
    public bool HasSubscriber(string subject)
    {
        var publisher = Rent();
        var hasSubscriber = publisher.HasSubscriber(Encoding.UTF8.GetBytes(subject));
        Return(publisher);
        return hasSubscriber;
    }

    /// <summary>
    /// Waits until a client that this server sends away has gone, and listens for an answer at another server, as far as it can be known; not for ever.
    /// Without a <paramref name="subject"/> it waits for none.
    /// </summary>
    public async Task FollowAsync(Task departure, string? subject, TimeProvider time)
    {
        await departure;
        for (var begun = time.GetTimestamp(); subject is not null && !Reaches(subject) && time.GetElapsedTime(begun) < ClientSession.MovePatience;)
        {
            await Task.Delay(Pause, time);
        }
    }

    /// <summary>A publisher for the caller alone, until it is returned.</summary>
    public InternalPublisher Rent() => _idle.TryDequeue(out var publisher) ? publisher : router.CreatePublisher();

    public void Return(InternalPublisher publisher) => _idle.Enqueue(publisher);
}
