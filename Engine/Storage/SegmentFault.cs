namespace Bayou.Storage;

/// <summary>Bytes of a segment that are missing or not what was written.</summary>
/// <param name="SegmentFirst">First sequence of the segment.</param>
/// <param name="Offset">Where the damage begins, in bytes.</param>
/// <param name="Length">
/// How far the damage may reach. Frames after a damaged frame cannot be located without trusting it, so this extends to the end of the written bytes; 0 if
/// only the footer is damaged.
/// </param>
/// <param name="Reason">Description of the damage.</param>
public readonly record struct SegmentFault(ulong SegmentFirst, long Offset, long Length, string Reason);
