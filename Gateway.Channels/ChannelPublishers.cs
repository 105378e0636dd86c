using System.Text;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The publishers of one protocol in one account, one for each channel; the cluster has a <paramref name="prefix"/> before their names. Any thread.
/// </summary>
public sealed class ChannelPublishers(
    ChannelClient channels, PublishBacklog backlog, InternalPublishers replies, IPubAckWriter acks, ILogger logger, PayloadCipher? cipher = null,
    string prefix = "")
{
    /// <summary>
    /// Channels end without a word to gateways, so a publisher goes when it was not used for a while. No publish overtakes another by that:
    /// <see cref="ChannelPublisher.TryForget"/> holds only where all that it took is answered, and it takes nothing more. So its successor gets the next
    /// publish of any connection after the ones before are stored, even if the old one is among <see cref="StreamingConnection.TouchedChannels"/> still.
    /// </summary>
    private readonly RecentlyUsed<string, ChannelPublisher> _all = new(channels.Time) { MayGo = static publisher => publisher.TryForget() };

    /// <summary>The publisher to a channel, which comes into being with its first message if there is none.</summary>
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

            // It was forgotten this moment, and is about to be removed.
            _all.Remove(name, publisher);
        }
    }

    /// <summary>
    /// <see cref="ChannelPublisher.TryAdd"/> for a publisher that was found before. If it was forgotten since, its successor takes the publish, and its place.
    /// </summary>
    public bool TryAdd(
        ref ChannelPublisher publisher, ReadOnlySpan<byte> channel, StreamingConnection sender, in IncomingMessage message, ReadOnlySpan<byte> ackInbox)
    {
        while (!publisher.TryAdd(sender, message, ackInbox))
        {
            if (!publisher.IsForgotten)
            {
                return false;
            }

            publisher = Find(channel);
        }

        return true;
    }

    private ChannelPublisher Create(string name) => new(new ChannelName(prefix + name), channels, backlog, replies, acks, Forget, logger, cipher);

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
