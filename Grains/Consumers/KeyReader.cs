using System.IO.Hashing;
using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;

namespace Bayou.Grains.Consumers;

/// <summary>Reads the keys of a channel's messages for a <see cref="KeyOrder"/>. Used in the turns of a delivery.</summary>
/// <param name="channel">The channel.</param>
/// <param name="orderBy">The setting of a <see cref="MessageKey"/>. With any other text each message is a key of its own.</param>
internal sealed class KeyReader(IChannelView channel, string orderBy) : IDisposable
{
    private const int MaxShownBytes = 256;

    /// <summary>Most held messages are wanted a moment after they were passed over. Their batches are kept, so that they are not expanded again.</summary>
    private const int KeptBytes = 512 << 10;

    private readonly MessageKey? _key = MessageKey.Parse(orderBy);

    /// <summary>Reads messages in any order.</summary>
    public RecordReader Messages { get; } = new(channel.OpenReader(), KeptBytes);

    /// <summary>The hash of a message's key. Two keys with the same hash only wait for each other.</summary>
    public ulong HashOf(in Record message) => _key is null ? message.Sequence : XxHash3.HashToUInt64(_key.Find(message, channel.Subjects, channel.Encryption));

    /// <summary>The same by sequence; null if the message is gone.</summary>
    public ulong? FindHash(ulong sequence) => !channel.IsDeleted(sequence) && Messages.TryRead(sequence, out var message) ? HashOf(message) : null;

    /// <summary>The beginning of a message's key; empty if the message is gone.</summary>
    public string Show(ulong sequence)
    {
        if (_key is null || !Messages.TryRead(sequence, out var message))
        {
            return "";
        }

        var key = _key.Find(message, channel.Subjects, channel.Encryption);
        return Encoding.UTF8.GetString(key[..Math.Min(key.Length, MaxShownBytes)]);
    }

    public void Dispose() => Messages.Dispose();
}
