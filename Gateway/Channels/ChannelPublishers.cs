using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The publishers of one protocol in one account, one for each channel. The cluster's name of a channel has <paramref name="prefix"/> in front. Any thread.
/// </summary>
public sealed class ChannelPublishers(
    ChannelClient channels, PublishBacklog backlog, InternalPublishers replies, IPubAckWriter acks, ILogger logger, PayloadCipher? cipher = null,
    string prefix = "")
{
    /// <summary>
    /// Gateways are not told when a channel ends, so a publisher is dropped after a while without use. This cannot reorder publishes:
    /// <see cref="ChannelPublisher.TryForget"/> succeeds only when all the publisher's publishes are answered, and the publisher then takes no more. So its
    /// successor gets a connection's next publish after the earlier ones are stored, even if the old publisher is still due to be sent at the end of a read
    /// (<see cref="StreamingConnection.Touch"/>).
    /// </summary>
    private readonly RecentlyUsed<string, ChannelPublisher> _all = new(channels.Time) { MayGo = static publisher => publisher.TryForget() };

    private readonly RecordEncryption _encryption = RecordEncryption.OfPayloads(cipher);

    /// <inheritdoc cref="ChannelClient.Time"/>
    public TimeProvider Time => channels.Time;

    /// <summary>Finds or creates the publisher for a channel. A channel that does not exist is created by its first message.</summary>
    public ChannelPublisher Find(ReadOnlySpan<byte> channel)
    {
        Span<char> characters = stackalloc char[256];
        if (channel.Length <= characters.Length)
        {
            ReadOnlySpan<char> text = characters[..Encoding.UTF8.GetChars(channel, characters)];
            if (_all.TryGetAlternate(text, out var known) && !known.IsForgotten)
            {
                return known;
            }
        }

        var name = Encoding.UTF8.GetString(channel);
        while (true)
        {
            var publisher = _all.GetOrAdd(name, static (name, self) => self.Create(name), this);
            if (!publisher.IsForgotten)
            {
                return publisher;
            }

            // The publisher has just been retired and is about to be removed.
            _all.Remove(name, publisher);
        }
    }

    /// <summary>
    /// Calls <see cref="ChannelPublisher.TryAdd"/> on a publisher that was found earlier. If that publisher has been retired since, its successor takes the
    /// publish and replaces the caller's reference.
    /// </summary>
    public bool TryAdd(
        ref ChannelPublisher publisher, ReadOnlySpan<byte> channel, StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        while (!publisher.TryAdd(sender, message, ackInbox))
        {
            if (!TryReplace(ref publisher, channel))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The same for <see cref="ChannelPublisher.TryAddAlone"/>.</summary>
    public bool TryAddAlone(
        ref ChannelPublisher publisher, ReadOnlySpan<byte> channel, StreamingConnection sender, HeldRecord message, ReadOnlySpan<byte> ackInbox) =>
        publisher.TryAddAlone(sender, [new WaitingPublish(message, ackInbox.ToArray())])
        || (TryReplace(ref publisher, channel) && TryAddAlone(ref publisher, channel, sender, message, ackInbox));

    private bool TryReplace(ref ChannelPublisher publisher, ReadOnlySpan<byte> channel)
    {
        var isRetired = publisher.IsForgotten;
        publisher = isRetired ? Find(channel) : publisher;
        return isRetired;
    }

    private ChannelPublisher Create(string name) => new(new ChannelName(prefix + name), channels, backlog, replies, acks, Forget, logger, _encryption);

    /// <summary>
    /// Drops the publisher of a channel that refused. The channel may not exist at all, and names that clients make up must not pile up here.
    /// </summary>
    private void Forget(ChannelName channel)
    {
        var name = channel.Value[prefix.Length..];
        if (_all.TryGetValue(name, out var publisher) && publisher.TryForget(atOnce: true))
        {
            _all.Remove(name, publisher);
        }
    }
}
