using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// The way to a stream in another cluster for senders with <see cref="RefusalNotes"/>. They have no inbox, so this server waits for each ack in their place.
/// </summary>
internal sealed class FarPublisher(PublishRoutes routes, string key, SubjectRouter router) : IRemoteStream, ISubjectCapture
{
    private readonly RemotePublishes _publishes = new();
    private readonly InternalPublishers _publishers = new(router);

    public ISubjectCapture Capture => this;

    public static NewRecord RecordOf(in PublishedMessage message) =>
        NewRecord.Of(message.Subject, replyTo: [], messageId: [], message.Headers, message.Payload);

    public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        _publishes.Add(this, sender, message.Hold());
        return true;
    }

    public Task<PublishVerdict?> AskAsync(StreamingConnection sender, HeldRecord message) =>
        routes.AskHomeAsync(key, router, message, sender.Refusals!.TakeMark(this));

    public void CountRefused(PublishVerdict verdict) => routes.CountRefused(key, PubAck.ErrorOf(verdict).Description);

    public void SendSoon()
    {
        // Each message leaves as it is added.
    }

    public Task<bool> HasLeaderAsync() => Task.FromResult(routes.ReachesHome(key));

    public bool Captures(ReadOnlySpan<byte> subject) => routes.FindCapturing(key, subject) == this;

    public RefusedPublish? Redirect(RefusedPublish waiting, IPublisher publisher) =>
        StreamSuccessors.Find(_publishers, waiting.Subject) is { Length: > 0 } successors
            ? StreamSuccessors.HandOver(successors, MessageOf(waiting.Message!), publisher, waiting.IsAnonymous)
            : waiting;

    internal static PublishedMessage MessageOf(HeldRecord held) =>
        new() { Subject = held.Message.Subject, Headers = held.Message.Headers, Payload = held.Message.Payload };
}
