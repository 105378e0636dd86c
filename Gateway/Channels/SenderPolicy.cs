using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>
/// Decides which messages get a <see cref="SenderHeader"/> by settings that their publisher does not see: those on configured subjects, and those that NATS
/// Streaming clients publish to a stream that asks for it. Any thread.
/// </summary>
public sealed class SenderPolicy(IEnumerable<string> subjects)
{
    private readonly byte[][] _patterns = [.. subjects.Select(static subject => Encoding.UTF8.GetBytes(subject))];
    private readonly ConcurrentDictionary<string, bool> _channels = new(StringComparer.Ordinal);
    private volatile bool _hasChannels;

    /// <summary>Hides the header in an encrypted store. The batches of NATS Streaming leave headers as they are.</summary>
    public RecordEncryption Encryption { get; set; } = RecordEncryption.None;

    /// <summary>False if no message needs a look.</summary>
    public bool IsUsed => _hasChannels || _patterns.Length > 0;

    /// <summary>Whether the configuration names a subject, or a channel.</summary>
    public bool Covers(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _patterns)
        {
            if (Wildcards.Matches(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Notes whether the stream of a channel asks for the header. One thread at a time.</summary>
    public void Set(string channel, bool isOn)
    {
        if (isOn ? _channels.TryAdd(channel, true) : _channels.TryRemove(channel, out _))
        {
            _hasChannels = !_channels.IsEmpty;
        }
    }

    /// <summary>The header block for a NATS Streaming publish; null if its channel wants none.</summary>
    /// <param name="prefix">The beginning of the cluster's names for the channels of the account.</param>
    /// <param name="channel">The channel, as the client names it.</param>
    /// <param name="message">The message that carries the publish.</param>
    public byte[]? Find(string prefix, ReadOnlySpan<byte> channel, in PublishedMessage message) =>
        !Covers(channel) && !IsAskedFor(prefix, channel) ? null
        : Encryption.Cipher is null ? message.SenderBlock
        : Encryption.SealHeaders(message.SenderBlock).ToArray();

    private bool IsAskedFor(string prefix, ReadOnlySpan<byte> channel)
    {
        var key = prefix.Length + channel.Length <= 256 ? stackalloc char[256] : new char[prefix.Length + channel.Length];
        prefix.CopyTo(key);
        var length = prefix.Length + Encoding.UTF8.GetChars(channel, key[prefix.Length..]);
        return _channels.GetAlternateLookup<ReadOnlySpan<char>>().ContainsKey(key[..length]);
    }
}
