using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>Lets this server act like a client of one of its accounts, which reaches what the account imports and what its leaves offer.</summary>
/// <param name="router">The account's present router: an account may be deleted and created again.</param>
/// <param name="right">Whether the JetStream that it talks to is that of the account itself.</param>
internal sealed class AccountConnection(Func<(SubjectRouter Router, InternalPublishers Publishers)> router, RequestRight right) : IRemoteConnection
{
    public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler)
    {
        var listener = new Listener(handler);
        listener.Subscription = router().Router.SubscribeWithImports(Encode(subject), listener);
        return Task.FromResult<IAsyncDisposable>(listener);
    }

    public Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
    {
        var (publishers, target) = (router().Publishers, Encode(subject));
        var publisher = publishers.Rent();
        var outcome = publisher.Publish(new PublishedMessage
        {
            Right = right,
            Subject = target,
            ReplyTo = Encoding.UTF8.GetBytes(replyTo ?? ""),
            Headers = headers is [] ? [] : HeaderBlock.Rewrite([], string.Concat(headers.Select(static header => HeaderBlock.Line(header.Name, header.Value)))),
            Payload = payload,
        });
        publisher.Flush();
        publishers.Return(publisher);
        return Task.FromResult(outcome.ReceiverCount > 0);
    }

    /// <summary>Checks and encodes a subject. Its parts come from a stream's owner and from the other server, and no parser here has validated them.</summary>
    public static byte[] Encode(string subject) =>
        Encoding.UTF8.GetBytes(subject) is { Length: <= 3000 } bytes && SubjectRules.IsValid(bytes) && !subject.AsSpan().ContainsAny(" \t\r\n")
            ? bytes
            : throw new IOException("a subject of the origin is not valid, or too long");

    private sealed class Listener(Action<ReceivedMessage> handler) : IInternalSubscriber, IAsyncDisposable
    {
        public IDisposable? Subscription { get; set; }

        public bool IsReceiver => true;

        public void OnMessage(in PublishedMessage message) => handler(new ReceivedMessage(
            message.ShownSubject.ToArray(), message.ReplyTo.ToArray(), DeniedSubjects.Unmark(message.Headers.ToArray()), message.Payload.ToArray()));

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each message is handed over on arrival.
        }

        public ValueTask DisposeAsync()
        {
            Subscription?.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
