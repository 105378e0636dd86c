using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Import;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Importing;

/// <summary>
/// The range of messages in a channel's files that still belongs to the channel. A server drops messages long before it deletes their files, and drops them
/// again at each start, by the limits configured then.
/// </summary>
public sealed record ChannelExtent
{
    /// <summary>Sequence of the oldest message; one more than <see cref="LastSequence"/> when there is none.</summary>
    public required ulong FirstSequence { get; init; }

    public required ulong LastSequence { get; init; }

    /// <summary>Messages from the first to the last.</summary>
    public required long MessageCount { get; init; }

    /// <summary>Number of sequences in the range that have no message.</summary>
    public required long MissingCount { get; init; }

    /// <summary>Sequences of the messages that lose their reply subject, since it is too long.</summary>
    public IReadOnlyList<ulong> LostReplies { get; init; } = [];

    /// <summary>Accounted size in the new store. Under a key, or from a database, it can exceed the limit by which the range was chosen.</summary>
    public required ulong Bytes { get; init; }

    /// <summary>Reads the whole channel.</summary>
    /// <param name="channel">The channel to read.</param>
    /// <param name="limits">The channel's limits.</param>
    /// <param name="now">The current time in Unix nanoseconds.</param>
    /// <param name="report">Called for data that cannot be read.</param>
    /// <param name="isEncrypting">Whether the new store has a key.</param>
    public static ChannelExtent Measure(SourceChannel channel, ChannelLimits limits, long now, Action<Damage> report, bool isEncrypting = false)
    {
        var window = new Window(limits, isEncrypting, uncountedBytes: channel.IsInDatabase ? Accounting.FileOverheadBytes : 0u);
        var nameBytes = Encoding.UTF8.GetByteCount(channel.Name);
        foreach (var place in ChannelSlot.AllOf(channel, report))
        {
            window.Add(place, nameBytes);
        }

        window.Expire(now);
        return window.ToExtent(window.Last > 0 ? window.Last : Math.Max(channel.LastSequence, LastSentOf(channel)));
    }

    /// <summary>
    /// The last sequence of a channel whose store has no messages: the highest one sent to a subscription, so that no sequence is used twice.
    /// </summary>
    private static ulong LastSentOf(SourceChannel channel) => channel.Subscriptions.Select(subscription => subscription.LastSent).DefaultIfEmpty().Max();

    /// <summary>The newest sequences, as many as the limits allow by the old server's count.</summary>
    private sealed class Window(ChannelLimits limits, bool isEncrypting, uint uncountedBytes)
    {
        private readonly Queue<(long Timestamp, uint Bytes, uint StoredBytes, bool IsMissing)> _places = new();
        private readonly List<ulong> _lostReplies = [];
        private ulong _bytes;
        private ulong _storedBytes;
        private long _missing;

        public ulong Last { get; private set; }

        public void Add(in ChannelSlot place, int nameBytes)
        {
            var message = place.Message;
            var bytes = Accounting.SizeOf(message.Sequence, message.Timestamp, nameBytes, message.ReplyTo.Length, message.Data.Length) - uncountedBytes;
            var payloadBytes = message.Data.Length + (isEncrypting && !place.IsMissing ? PayloadCipher.OverheadBytes : 0);
            var storedBytes = Accounting.SizeOf(message.Sequence, message.Timestamp, nameBytes, place.LosesReply ? 0 : message.ReplyTo.Length, payloadBytes);
            _places.Enqueue((message.Timestamp, bytes, storedBytes, place.IsMissing));
            _bytes += bytes;
            _storedBytes += storedBytes;
            _missing += place.IsMissing ? 1 : 0;
            Last = message.Sequence;
            if (place.LosesReply)
            {
                _lostReplies.Add(Last);
            }

            while (_places.Count > 1 && limits.AreExceededBy(_places.Count, _bytes))
            {
                Drop();
            }
        }

        public void Expire(long now)
        {
            var oldestAllowed = now - (limits.MaxAge.Ticks * 100);
            while (limits.MaxAge > TimeSpan.Zero && _places.TryPeek(out var oldest) && oldest.Timestamp < oldestAllowed)
            {
                Drop();
            }
        }

        public ChannelExtent ToExtent(ulong last) => new()
        {
            FirstSequence = last + 1 - (ulong)_places.Count,
            LastSequence = last,
            MessageCount = _places.Count - _missing,
            MissingCount = _missing,
            LostReplies = _lostReplies.FindAll(sequence => sequence > last - (ulong)_places.Count),
            Bytes = _storedBytes,
        };

        private void Drop()
        {
            var (_, bytes, storedBytes, isMissing) = _places.Dequeue();
            _bytes -= bytes;
            _storedBytes -= storedBytes;
            _missing -= isMissing ? 1 : 0;
        }
    }
}
