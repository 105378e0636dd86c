using Bayou.Links;
using Bayou.Records.Retries;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;

namespace Bayou.Replication.Snapshots;

/// <summary>
/// Fetches the missing ranges of an import from another silo, piece by piece with a few pieces under way. Lost pieces are requested again. Runs on the group's
/// worker.
/// </summary>
internal sealed class SegmentFetch
{
    /// <summary>Timeouts in a row that are tolerated before the source is given up.</summary>
    private const int MaxTimeouts = 5;

    private readonly Replica _replica;
    private readonly ReplicaServices _services;
    private readonly SegmentImport _import;
    private readonly SiloNumber _source;
    private readonly Queue<SegmentRange> _missing = new();
    private readonly SortedDictionary<ulong, (SegmentRange Range, long Deadline)> _asked = [];
    private ulong _lastRequest;
    private int _timeouts;

    public SegmentFetch(Replica replica, ReplicaServices services, SegmentImport import, SiloNumber source)
    {
        _replica = replica;
        _services = services;
        _import = import;
        _source = source;

        // A random start, so that an answer to an earlier fetch matches no request of this fetch.
        _lastRequest = unchecked((ulong)services.Random.NextInt64());
        foreach (var range in import.Missing)
        {
            Cut(range);
        }

        Ask();
    }

    /// <summary>Whether all pieces have arrived.</summary>
    public bool IsComplete => _asked.Count == 0 && _missing.Count == 0;

    /// <summary>Whether the source lacks a piece, or does not answer.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>A piece that is not here after so long is asked for again.</summary>
    private TimeSpan ChunkTimeout => CallTimes.Of(_services.Time).StepTimeout;

    public void OnChunk(Chunk chunk)
    {
        if (HasFailed || !_asked.Remove(chunk.Request, out var asked))
        {
            return;
        }

        if (chunk.IsGone || chunk.Data.Length != asked.Range.Length)
        {
            HasFailed = true;
            return;
        }

        _timeouts = 0;
        _import.Write(asked.Range.SegmentFirst, asked.Range.Offset, chunk.Data.Span);
        Ask();
    }

    public void Tick()
    {
        var now = _services.Now;
        foreach (var (request, (range, deadline)) in _asked.ToArray())
        {
            if (deadline <= now)
            {
                _asked.Remove(request);

                // One stall of the other side times out every piece that is under way.
                HasFailed |= ++_timeouts > Math.Max(MaxTimeouts, _services.Options.ChunksUnderWay + 1);
                Ask(range);
            }
        }
    }

    private void Cut(SegmentRange range)
    {
        for (var at = 0L; at < range.Length; at += _services.Options.ChunkBytes)
        {
            _missing.Enqueue(range with { Offset = range.Offset + at, Length = Math.Min(_services.Options.ChunkBytes, range.Length - at) });
        }
    }

    private void Ask()
    {
        while (_asked.Count < _services.Options.ChunksUnderWay && _missing.TryDequeue(out var range))
        {
            Ask(range);
        }
    }

    private void Ask(SegmentRange range)
    {
        var request = ++_lastRequest;
        _asked.Add(request, (range, _services.Now + ChunkTimeout.Ticks));
        _replica.Send(_source, PeerLane.Control, FrameItem.ChunkRequest, new ChunkRequest
        {
            Group = _replica.Group.Value,
            Request = request,
            Segment = range.SegmentFirst,
            Offset = range.Offset,
            Length = (int)range.Length,
            Generation = range.Generation,
        });
    }
}
