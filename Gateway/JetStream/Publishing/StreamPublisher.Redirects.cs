using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>The messages that wait for a stream when it is deleted or gives up their subject.</summary>
internal sealed partial class StreamPublisher : ISubjectCapture, IStreamSuccessor
{
    private volatile InternalSubscription[] _subscriptions = [];

    public bool IsOutbox => _rules.IsOutbox;

    public bool IsMoving => _held is not null;

    /// <summary>Called after the router has changed, so that a message which has lost this stream finds one that replaces it in the same step.</summary>
    public void OnSubscribed(InternalSubscription[] subscriptions) => _subscriptions = subscriptions;

    /// <summary>As <see cref="OnSubscribed"/>, for a stream that is deleted or replaced.</summary>
    public void OnGone()
    {
        _subscriptions = [];
        Volatile.Read(ref _publisher)?.End();
    }

    public bool Captures(ReadOnlySpan<byte> subject) => InternalSubscription.FindMatch(_subscriptions, subject) is not null;

    RefusedPublish? ISubjectCapture.Redirect(RefusedPublish waiting, IPublisher publisher) =>
        StreamSuccessors.Find(replies, waiting.Subject) is { Length: > 0 } successors
            ? StreamSuccessors.HandOver(successors, Open().Open(waiting), publisher, waiting.IsAnonymous)
            : waiting;

    RefusedPublish? IStreamSuccessor.TakeOver(in PublishedMessage message)
    {
        var rules = _rules;
        var refusal = rules.Prepare(message, PublishHeaders.Read(message.Headers), out var stored)
            ?? (rules.NeverFits(stored) ? ApiErrors.StreamMessageExceedsMaximum : null);
        if (refusal is null)
        {
            return new(Ticket: 0, RefusedPublish.Unsent, Open(), stored.Hold()) { PublishedOn = message.Subject.ToArray() };
        }

        backlog.CountRefused(_channel, 1, refusal.Description);
        TellUnheard(message, refusal.Description);
        return RefuseForGood(ticket: 0, refusal);
    }
}
