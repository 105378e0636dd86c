using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The server's current limit for the bytes of its streams with memory storage, or of all its other streams; null for none.</summary>
public delegate long? StreamByteLimit(bool isInMemory);

/// <summary>
/// Counts the bytes of all replicas of streams on this server against <c>max_file_store</c> and <c>max_memory_store</c>. Only a leader refuses, since a
/// follower has to apply what is in the log. Any thread.
/// </summary>
internal sealed class ServerRoom
{
    /// <summary>MQTT must save the progress of its sessions on a full server too, or their messages would never be removed.</summary>
    private const string MqttSessions = "$MQTT_sessions";

    private long _fileBytes;
    private long _memoryBytes;

    public StreamByteLimit Limit { get; set; } = static _ => null;

    /// <summary>The bytes that the streams of one kind take now.</summary>
    public long TakenBytes(bool isInMemory) => Interlocked.Read(ref BytesOf(isInMemory));

    private ref long BytesOf(bool isInMemory) => ref isInMemory ? ref _memoryBytes : ref _fileBytes;

    /// <summary>The part of the room that one replica takes. On the replica's worker.</summary>
    public sealed class Share(ServerRoom room)
    {
        private StreamSettings? _stream;
        private bool _isInMemory;
        private bool _isExempt;
        private bool _isReleased;
        private long _bytes;

        /// <summary>Takes the settings of the stream. A channel of NATS Streaming has none, and does not count.</summary>
        public void Follow(StreamSettings stream, ulong bytes)
        {
            Set(0);
            (_stream, _isInMemory, _isExempt) = (stream, stream.IsInMemory(), ChannelKey.Parse(stream.Name).Name == MqttSessions);
            Set(bytes);
        }

        /// <summary>Notes how many bytes the stream has now.</summary>
        public void Set(ulong bytes)
        {
            if (_stream is not null && !_isReleased && (long)bytes != _bytes)
            {
                Interlocked.Add(ref room.BytesOf(_isInMemory), (long)bytes - _bytes);
                _bytes = (long)bytes;
            }
        }

        /// <summary>Gives the bytes back for good, since the replica leaves this server.</summary>
        public void Release()
        {
            Set(0);
            _isReleased = true;
        }

        /// <summary>Whether the server has room for more bytes in this stream.</summary>
        public bool Fits(long bytes)
        {
            // A limit of 0 only keeps new streams away: placement may put a stream on such a server all the same.
            if (_stream is not { } stream || _isExempt || room.Limit(_isInMemory) is not (> 0 and var limit))
            {
                return true;
            }

            // At its own limit a stream does not grow, so it goes on dropping its oldest messages.
            var growth = stream.MaxBytes > 0 ? Math.Min(bytes, stream.MaxBytes - _bytes) : bytes;
            return growth <= limit - Interlocked.Read(ref room.BytesOf(_isInMemory));
        }
    }
}
