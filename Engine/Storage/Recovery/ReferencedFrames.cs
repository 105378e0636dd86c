using Bayou.Records;
using Bayou.Storage.Journal;
using Bayou.Storage.Segments;

namespace Bayou.Storage.Recovery;

/// <summary>Reads the frames that the journal refers to. References to one segment come in a row, so one file is open at a time.</summary>
internal sealed class ReferencedFrames(IDisk disk, DamageLog damage) : IDisposable
{
    private readonly HashSet<SegmentKey> _segments = [];
    private SegmentKey _key;
    private IDiskFile? _file;

    public IReadOnlySet<SegmentKey> Segments => _segments;

    /// <summary>Bytes of the entries that were read.</summary>
    public long Bytes { get; private set; }

    /// <summary>The data of an entry; null, after the damage was reported, if they are not there.</summary>
    public ReadOnlyMemory<byte>? Follow(GroupId group, FrameReference reference)
    {
        var key = new SegmentKey(group, reference.Segment);
        if (key != _key)
        {
            _file?.Dispose();
            (_key, _file) = (key, disk.Exists(key.Path) ? disk.OpenUncached(key.Path) : null);
            _segments.Add(key);
        }

        if (_file is not null && reference.TryFollow(_file, key, out var data))
        {
            Bytes += data.Length;
            return data;
        }

        var finding = _file is null ? "the segment is missing" : "the frame is damaged";
        damage.Found(new StorageCorruptException(key.Path, reference.Offset, $"{finding}, and the journal refers to it for entry {reference.LogIndex}"));
        return null;
    }

    public void Dispose() => _file?.Dispose();
}
