using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Loading;

/// <summary>The marks among a stream's positions that name the groups of its origins. An external origin has the group 0.</summary>
public static class OriginGroups
{
    /// <summary>Stands for the key of the origin in a mirror, which has only one.</summary>
    public const string MirrorKey = "mirror ";

    /// <summary>Ends the key of such a mark.</summary>
    public const string Suffix = "\ngroup";

    /// <summary>Stands for the group that an origin had before the copy was restored.</summary>
    public const ulong Restored = ulong.MaxValue;

    /// <summary>Stands for an origin that a copy has read on nats-server and that is gone. No stream has its creation time, so the copy begins again.</summary>
    public static StreamIncarnation Lost => new(Restored, Created: 1);

    /// <summary>
    /// Makes a restored stream ask its origin for its end before it copies on. A position beyond that end is then put back. Without this, an origin that was
    /// restored too, and got its former group number by chance, would be taken for unchanged.
    /// </summary>
    public static SourceOffset Forget(SourceOffset saved) =>
        saved.Sequence > 0 && saved.Source.EndsWith(Suffix, StringComparison.Ordinal) ? saved with { Sequence = Restored } : saved;

    /// <summary>Whether this is such a mark of a copy that has not met its origin since.</summary>
    public static bool IsForgotten(SourceOffset? mark) => mark is { Sequence: Restored, Source: { } key } && key.EndsWith(Suffix, StringComparison.Ordinal);

    /// <summary>Whether a key is that of a position, and not of a mark, in an origin that is not <see cref="Lost"/>.</summary>
    public static bool IsKnownPosition(string key, SourceOffset[] saved) =>
        !key.Contains('\n', StringComparison.Ordinal) && !saved.Contains(new SourceOffset($"{key}\ncreated", (ulong)Lost.Created));
}
