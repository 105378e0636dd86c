using System.Runtime.CompilerServices;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// The way to a stream in another cluster for senders with <see cref="RefusalNotes"/>. They have no inbox, so this server waits for each ack in their place.
/// </summary>
internal sealed class FarPublisher(PublishRoutes routes, string key, SubjectRouter router, PublishBacklog backlog) : IPublishTarget, ISubjectCapture
{
    /// <summary>Completes when a sender has been told of its last message. Its refusals must be noted in the order of its messages.</summary>
    private readonly ConditionalWeakTable<RefusalNotes, Task> _answered = [];

    private readonly InternalPublishers _publishers = new(router);

    public ISubjectCapture Capture => this;

    public static NewRecord RecordOf(in PublishedMessage message) =>
        NewRecord.Of(message.Subject, replyTo: [], messageId: [], message.Headers, message.Payload);

    public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        var (notes, held) = (sender.Refusals!, message.Hold());
        var storing = notes.IsHeldBack(this)
            ? Task.FromResult<PublishVerdict?>(new(Place: 0, PublishRefusal.None))
            : routes.AskHomeAsync(key, router, held);
        _answered.AddOrUpdate(notes, AnswerAsync(sender, storing, notes.Ticket, held, _answered.TryGetValue(notes, out var last) ? last : Task.CompletedTask));
        return true;
    }

    public void SendSoon()
    {
        // Each message leaves as it is added.
    }

    public Task<bool> HasLeaderAsync() => Task.FromResult(routes.ReachesHome(key));

    public bool Captures(ReadOnlySpan<byte> subject) => routes.FindCapturing(key, subject) == this;

    public RefusedPublish? Redirect(RefusedPublish waiting, IPublisher publisher) =>
        StreamSuccessors.Find(_publishers, waiting.Subject) is { Length: > 0 } successors
            ? StreamSuccessors.HandOver(successors, MessageOf(waiting.Message!), publisher, ChannelKey.Parse(key).Account)
            : waiting;

    internal static PublishedMessage MessageOf(HeldRecord held) =>
        new() { Subject = held.Message.Subject, Headers = held.Message.Headers, Payload = held.Message.Payload };

    private async Task AnswerAsync(StreamingConnection sender, Task<PublishVerdict?> storing, int ticket, HeldRecord held, Task former)
    {
        await former;
        if (await storing is { } verdict)
        {
            if (verdict is { Reason: not PublishRefusal.None } && (!sender.Refusals!.IsRepeating || verdict.NeverFits))
            {
                var stream = ChannelKey.Parse(key);
                var channel = new ChannelName(ChannelKey.PrefixOf(stream.Account) + ChannelName.StreamMark + stream.Name);
                backlog.CountRefused(channel, 1, PubAck.ErrorOf(verdict).Description);
            }

            sender.Refusals!.Add(new(ticket, verdict, this, held));
        }

        sender.OnPublishesCompleted(1);
    }
}
