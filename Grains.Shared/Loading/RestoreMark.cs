using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Where the backup ended from which a stream was restored: copies of an earlier incarnation have nothing in common with it beyond, unless it is a mirror that
/// gets the same messages again. The log keeps the mark among the stream's positions.
/// </summary>
/// <param name="Group">The incarnation that the restore has made. Backups of the stream take the mark along, where it does not count.</param>
/// <param name="Last">The last sequence of the backup.</param>
/// <param name="Mirrored">The group of a mirror's origin in the backup; 0 if there is none, or if it means nothing in this cluster.</param>
public readonly record struct RestoreMark(ulong Group, ulong Last, ulong Mirrored = 0)
{
    private const string GroupKey = "\nrestored as";
    private const string LastKey = "\nrestored to";
    private const string MirroredKey = "\nrestored mirror of";

    public static bool IsKey(string key) => key is GroupKey or LastKey or MirroredKey;

    public static RestoreMark Read(IReadOnlyDictionary<string, ulong> logged) =>
        new(logged.GetValueOrDefault(GroupKey), logged.GetValueOrDefault(LastKey), logged.GetValueOrDefault(MirroredKey));

    public SourceOffset[] ToOffsets() => [new(GroupKey, Group), new(LastKey, Last), new(MirroredKey, Mirrored)];
}
