using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>A stream, here or in another cluster, that has taken over the subject of a message which waits for another. Any thread.</summary>
internal interface IStreamSuccessor
{
    /// <summary>The message as one that waits for this stream, or the refusal of it; null if there is nothing to wait for.</summary>
    RefusedPublish? TakeOver(in PublishedMessage message);
}

/// <summary>Passes a message that has lost its stream on to the one that has its subject now, and to no subscriber again.</summary>
internal static class StreamSuccessors
{
    /// <summary>An outbox is left out, since the hub has got the message already: by an outbox, or without one.</summary>
    public static IStreamSuccessor[] Find(InternalPublishers account, ReadOnlySpan<byte> subject) =>
        [.. account.FindSubscribers(subject).OfType<IStreamSuccessor>().Where(static one => one is not StreamPublisher { IsOutbox: true })];

    public static RefusedPublish? HandOver(IStreamSuccessor[] successors, PublishedMessage message, IPublisher publisher, bool isAnonymous)
    {
        message = message with { Publisher = publisher, IsAnonymous = isAnonymous, Headers = SenderHeader.Remove(message.Headers) };
        foreach (var successor in successors)
        {
            if (successor.TakeOver(message) is { } taken)
            {
                return taken with { IsAnonymous = isAnonymous };
            }
        }

        return null;
    }
}
