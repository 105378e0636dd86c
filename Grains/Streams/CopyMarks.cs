using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;

namespace Bayou.Grains.Streams;

/// <summary>
/// Facts that a mirror or source remembers of its origin beside its position. The log keeps the marks among the positions, each under the origin's key and a
/// name after a line end, which no key has. So servers of format level 2 keep them too, although they do not use them.
/// </summary>
/// <param name="Origin">The incarnation that the position belongs to; the default if an earlier version has copied.</param>
/// <param name="PassedTo">See <see cref="CopyReport.PassedTo"/>.</param>
/// <param name="From">The first sequence of the copy since the origin was replaced; 0 if it never was.</param>
internal readonly record struct CopyMarks(StreamIncarnation Origin, ulong PassedTo, ulong From)
{
    /// <summary>For an external origin: no message that was copied is newer than this, by the origin's clock; 0 before the first.</summary>
    public long Newest { get; init; }

    /// <summary>For an external origin: the first sequence that was offered to the copy; 0 before that. A start option leaves earlier ones.</summary>
    public ulong First { get; init; }

    /// <summary>For a source whose origin's clock was ahead: no message that was copied is newer than both this and its copy; 0 if it never was.</summary>
    public long Ahead { get; init; }

    public static bool IsMark(string key) => key.Contains('\n', StringComparison.Ordinal);

    public static CopyMarks Read(IReadOnlyDictionary<string, ulong> logged, string key) => new(
        new StreamIncarnation(logged.GetValueOrDefault(key + OriginGroups.Suffix), (long)logged.GetValueOrDefault($"{key}\ncreated")),
        logged.GetValueOrDefault($"{key}\npassed"),
        logged.GetValueOrDefault($"{key}\nfrom"))
    {
        Newest = (long)logged.GetValueOrDefault($"{key}\nnewest"),
        First = logged.GetValueOrDefault($"{key}\nfirst"),
        Ahead = (long)logged.GetValueOrDefault($"{key}\nahead"),
    };

    /// <summary>The records that replace the <paramref name="logged"/> marks. Those for an external origin are left out while they are unused.</summary>
    public SourcePosition[] ToRecords(string key, CopyMarks logged = default) =>
    [
        new() { Source = key + OriginGroups.Suffix, Sequence = Origin.Group },
        new() { Source = $"{key}\ncreated", Sequence = (ulong)Origin.Created },
        new() { Source = $"{key}\npassed", Sequence = PassedTo },
        new() { Source = $"{key}\nfrom", Sequence = From },
        .. Newest == 0 && logged.Newest == 0 && From == 0 ? [] : (SourcePosition[])[new() { Source = $"{key}\nnewest", Sequence = (ulong)Newest }],
        .. First == 0 && logged.First == 0 ? [] : (SourcePosition[])[new() { Source = $"{key}\nfirst", Sequence = First }],
        .. Ahead == 0 && logged.Ahead == 0 ? [] : (SourcePosition[])[new() { Source = $"{key}\nahead", Sequence = (ulong)Ahead }],
    ];
}
