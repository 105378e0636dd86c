using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>Tracks known damage in the channel's segments.</summary>
public sealed partial class ChannelLog
{
    /// <summary>
    /// Unrepaired damage found by recovery, a reader or a scrub: at most one entry per segment, in order. Reading a damaged range throws
    /// <see cref="StorageCorruptException"/>.
    /// </summary>
    public IReadOnlyList<SegmentFault> Faults
    {
        get
        {
            lock (_gate)
            {
                // Each replica that is awake asks in every tick.
                return _segments.Exists(static segment => segment.Fault is not null)
                    ? [.. _segments.Select(static segment => segment.Fault).OfType<SegmentFault>()]
                    : [];
            }
        }
    }

    /// <summary>Records damage that a reader found; false if the segment has since been removed or replaced, so the damage does not count.</summary>
    internal bool NoteFault(ChannelSegment segment, StorageCorruptException damage)
    {
        lock (_gate)
        {
            if (!_segments.Contains(segment))
            {
                return false;
            }

            Mark(segment, damage);
            return true;
        }
    }

    /// <summary>Records damage for a caller that knows the segment only from a manifest.</summary>
    internal bool NoteFault(in SegmentInfo info, StorageCorruptException damage)
    {
        lock (_gate)
        {
            var key = info.KeyIn(Group);
            return _segments.Find(segment => segment.Key == key) is { } segment && NoteFault(segment, damage);
        }
    }

    private void Mark(ChannelSegment segment, StorageCorruptException damage)
    {
        var offset = Math.Min(damage.Offset, segment.Written);
        if (segment.Fault is { } known)
        {
            if (known.Offset <= offset && offset <= known.Offset + known.Length)
            {
                return;
            }

            offset = Math.Min(offset, known.Offset);
        }

        segment.Fault = new SegmentFault(segment.Key.First, offset, segment.Written - offset, damage.Reason);
        _services.FaultFound(Group);
    }

    /// <summary>Seals a partly damaged segment. Until it is replaced it has no footer and no hash, so that nothing vouches for the damaged bytes.</summary>
    private void SealDamaged(ChannelSegment segment, StorageCorruptException damage)
    {
        if (_services.Policy == DamagePolicy.Refuse)
        {
            throw damage;
        }

        Mark(segment, damage);
        segment.IsSealed = true;
        segment.Index = null;
        _writer.Forget();
    }
}
