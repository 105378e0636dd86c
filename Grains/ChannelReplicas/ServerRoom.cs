using System.Collections.Concurrent;
using System.Text;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The server's current limit for the bytes of its streams with memory storage, or of all its other streams; null for none.</summary>
public delegate long? StreamByteLimit(bool isInMemory);

/// <summary>
/// Counts the bytes of all replicas of streams on this server against <c>max_file_store</c> and <c>max_memory_store</c>. A leader refuses publishes for its
/// followers too, since these have to apply what is in the log. A follower refuses only snapshots. Any thread.
/// </summary>
internal sealed class ServerRoom
{
    /// <summary>Bytes by which new sessions and filters of MQTT may grow their stream while there is no room, so that devices can still connect.</summary>
    private const long SessionReserveBytes = 1 << 20;

    /// <summary>The same for all sessions of a leaf together, since it could say of any message that it replaces one.</summary>
    private const long LeafReserveBytes = 4 << 20;

    /// <summary>Bytes by which retained values of MQTT may grow their stream while there is no room, when they are replaced or cleared.</summary>
    private const long RetainedReserveBytes = 256 << 10;

    /// <summary>Bytes by which a snapshot may pass the limit. A full cluster is often a little above it, and must still replace a lost server.</summary>
    private const long SnapshotSlackBytes = 1 << 20;

    private static readonly byte[] GrowthLine = Encoding.ASCII.GetBytes(ServerStreams.MqttGrowthLine);

    /// <summary>Held to change the tallies, and to read two of them at one moment.</summary>
    private readonly Lock _gate = new();
    private readonly Tally _all = new();

    /// <summary>The streams that have a replica on a silo too.</summary>
    private readonly ConcurrentDictionary<SiloNumber, Tally> _shared = new();

    public StreamByteLimit Limit { get; set; } = static _ => null;

    /// <summary>The bytes that the streams of one kind take now.</summary>
    public long TakenBytes(bool isInMemory) => _all.Read(isInMemory);

    /// <summary>The part of them that is in streams with a replica on another silo.</summary>
    public long SharedBytes(SiloNumber other, bool isInMemory) => _shared.TryGetValue(other, out var tally) ? tally.Read(isInMemory) : 0;

    /// <summary>The bytes that the streams with a replica on another silo may take together; null without a limit.</summary>
    public long? BytesFor(SiloNumber other, bool isInMemory)
    {
        lock (_gate)
        {
            return LeftBytes(isInMemory) + SharedBytes(other, isInMemory);
        }
    }

    /// <summary>
    /// The bytes that are left for one kind; null without a limit. A limit of 0 only keeps new streams away: placement may put a stream on such a server all
    /// the same.
    /// </summary>
    private long? LeftBytes(bool isInMemory) => Limit(isInMemory) is > 0 and var limit ? limit - TakenBytes(isInMemory) : null;

    /// <summary>The part of the room that one replica takes. On the replica's worker.</summary>
    public sealed class Share(ServerRoom room)
    {
        private Tally[] _tallies = [room._all];
        private StreamSettings? _stream;
        private bool _isInMemory;
        private byte[]? _sessionPrefix;
        private byte[]? _retainedPrefix;
        private bool _isReleased;
        private volatile bool _awaitsRoom;
        private long _bytes;

        /// <summary>The stream's bytes when a batch first found no room; null while there is room.</summary>
        private long? _bytesWhenFull;

        /// <summary>Whether the stream's other servers have room for more bytes in memory storage, or in file storage.</summary>
        public Func<bool, long, bool> FitsElsewhere { get; init; } = static (_, _) => true;

        /// <summary>Called with the kind of storage and the bytes of the stream when the replica begins to wait for room for a snapshot.</summary>
        public Action<bool, ulong> Waits { get; init; } = static (_, _) => { };

        /// <summary>Whether the last snapshot did not fit, and the replica has applied nothing since. Any thread.</summary>
        public bool AwaitsRoom => _awaitsRoom;

        /// <summary>The bytes that count against the limit.</summary>
        public long Bytes => _bytes;

        /// <summary>This server's limit for the stream's kind of storage; null for none.</summary>
        public long? Limit => room.Limit(_isInMemory);

        /// <summary>Takes the settings of the stream. A channel of NATS Streaming has none, and does not count.</summary>
        public void Follow(StreamSettings stream, ulong bytes)
        {
            if (_stream is null || _isInMemory != stream.IsInMemory())
            {
                Set(0);
                (_stream, _isInMemory) = (stream, stream.IsInMemory());
                Set(bytes);
            }

            (_stream, _sessionPrefix) = (stream, ServerStreams.FindSessionPrefix(stream) is { } prefix ? Encoding.UTF8.GetBytes(prefix) : null);
            _retainedPrefix = ServerStreams.FindRetainedPrefix(stream) is { } retained ? Encoding.UTF8.GetBytes(retained) : null;
        }

        /// <summary>Takes the other silos that have a replica of the stream.</summary>
        public void ShareWith(IEnumerable<SiloNumber> others)
        {
            Tally[] tallies = [room._all, .. others.Select(silo => room._shared.GetOrAdd(silo, static _ => new()))];
            Add(tallies.Except(_tallies).ToArray(), _bytes);
            Add(_tallies.Except(tallies).ToArray(), -_bytes);
            _tallies = tallies;
        }

        /// <summary>Notes how many bytes the stream has now.</summary>
        public void Set(ulong bytes)
        {
            if (_stream is not null && !_isReleased && (long)bytes != _bytes)
            {
                Add(_tallies, (long)bytes - _bytes);
                _bytes = (long)bytes;
            }
        }

        /// <summary>The same when the replica has applied entries. It may go on without a snapshot, as when its other servers are lost.</summary>
        public void OnApplied(ulong bytes, bool isLeading)
        {
            Set(bytes);
            _awaitsRoom = false;

            // Another leader may have found room meanwhile, and what it has stored is no part of this server's reserve.
            _bytesWhenFull = isLeading ? _bytesWhenFull : null;
        }

        /// <summary>Counts the bytes of a snapshot until the next <see cref="Set"/>, so that no other stream takes their room. False without room.</summary>
        public bool TryReserve(ulong bytes)
        {
            bool fits;
            lock (room._gate)
            {
                fits = _stream is null || room.LeftBytes(_isInMemory) is not { } left || (long)bytes - _bytes <= Math.Max(0, left) + SnapshotSlackBytes;
                if (fits)
                {
                    Set(Math.Max(bytes, (ulong)_bytes));
                }
            }

            if (!fits && !_awaitsRoom)
            {
                Waits(_isInMemory, bytes);
            }

            _awaitsRoom = !fits;
            return fits;
        }

        /// <summary>Gives the bytes back for good, since the replica leaves this server.</summary>
        public void Release()
        {
            Set(0);
            _isReleased = true;
        }

        /// <summary>Whether the stream's servers have room for more bytes in it.</summary>
        public bool Fits(long bytes) => _stream is not { } stream
            || (stream.MaxBytes <= 0 ? HasRoom(bytes) : MakesRoom(stream, bytes) || HasRoom(Math.Min(bytes, stream.MaxBytes - _bytes)));

        /// <summary>
        /// Whether a published batch is taken. MQTT must save its sessions without room too, or their messages would never be removed. It must also replace
        /// and clear retained values, or new subscribers would get outdated ones. But not on a full disk, where each new value takes room until a compaction.
        /// </summary>
        /// <param name="batch">The batch.</param>
        /// <param name="lack">Why the disk, a server or the account has no room for it; null if all have.</param>
        /// <param name="tail">The messages of the stream; null for a channel of NATS Streaming.</param>
        public bool Takes(in RecordBatch batch, ReplicaUnavailability? lack, StreamTail? tail)
        {
            _bytesWhenFull = lack is null ? null : _bytesWhenFull ?? _bytes;
            return lack is null || (_sessionPrefix is { } prefix && FitsAsSessions(batch, prefix, tail))
                || (lack != ReplicaUnavailability.DiskNearlyFull && _retainedPrefix is { } retained && tail is not null
                    && FitsAsRetained(batch, retained, tail));
        }

        private static long GrowthOf(in Record record, long replacedBytes) =>
            Math.Max(0, (long)Accounting.SizeOf(record, channelNameBytes: 0) - replacedBytes);

        /// <summary>
        /// Whether the bytes push out old messages at the stream's own limit. It is never exactly at that limit, so it may still grow by less than one batch.
        /// </summary>
        private bool MakesRoom(StreamSettings stream, long bytes) => !stream.DiscardsNew && _bytes > 0 && _bytes + bytes > stream.MaxBytes;

        private void Add(Tally[] tallies, long bytes)
        {
            lock (room._gate)
            {
                foreach (var tally in tallies)
                {
                    tally.Add(_isInMemory, bytes);
                }
            }
        }

        private bool HasRoom(long bytes) => !(bytes > room.LeftBytes(_isInMemory)) && FitsElsewhere(_isInMemory, bytes);

        private bool FitsAsRetained(in RecordBatch batch, ReadOnlySpan<byte> prefix, StreamTail tail)
        {
            var growth = 0L;
            foreach (var record in batch)
            {
                var replaced = tail.FindOldestBytes(record);
                if (!record.Subject.StartsWith(prefix) || (replaced == 0 && !record.Payload.IsEmpty))
                {
                    return false;
                }

                growth += GrowthOf(record, replaced);
            }

            return FitsReserve(growth, RetainedReserveBytes);
        }

        private bool FitsAsSessions(in RecordBatch batch, ReadOnlySpan<byte> prefix, StreamTail? tail)
        {
            var (areKnown, growth) = (true, 0L);
            foreach (var record in batch)
            {
                if (!record.Subject.StartsWith(prefix) || !ServerStreams.IsOfSession(record.Subject[prefix.Length..]))
                {
                    return false;
                }

                areKnown &= PublishHeaders.Read(record.Headers).ExpectedLastSubjectSequence > 0 && record.Headers.IndexOf(GrowthLine) < 0;
                growth += GrowthOf(record, replacedBytes: _stream!.MaxMessagesPerSubject == 1 ? tail?.FindOldestBytes(record) ?? 0 : 0);
            }

            return FitsReserve(growth, !areKnown ? SessionReserveBytes : prefix.IsEmpty ? long.MaxValue : LeafReserveBytes);
        }

        private bool FitsReserve(long growth, long reserveBytes) => growth == 0 || _bytes + growth - _bytesWhenFull <= reserveBytes;
    }

    private sealed class Tally
    {
        private long _fileBytes;
        private long _memoryBytes;

        public long Read(bool isInMemory) => Volatile.Read(ref isInMemory ? ref _memoryBytes : ref _fileBytes);

        public void Add(bool isInMemory, long bytes) => Volatile.Write(ref isInMemory ? ref _memoryBytes : ref _fileBytes, Read(isInMemory) + bytes);
    }
}
