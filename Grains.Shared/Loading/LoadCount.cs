using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Loading;

/// <summary>The figures by which every restore, move, live copy and import compares a stream with its origin.</summary>
public readonly record struct LoadCount(ulong Messages, ulong LastSequence)
{
    public static LoadCount Of(StreamStats stats) => new((ulong)stats.Messages, stats.LastSequence);

    /// <summary>Compares these figures of the filled stream with the promised ones.</summary>
    public LoadVerdict Judge(LoadCount promised) =>
        LastSequence != promised.LastSequence ? LoadVerdict.OtherEnd
        : Messages < promised.Messages ? LoadVerdict.Fewer
        : Messages > promised.Messages ? LoadVerdict.More
        : LoadVerdict.Equal;

    public override string ToString() => $"{Messages} messages up to {LastSequence}";
}

/// <summary>How a filled stream compares with its origin.</summary>
public enum LoadVerdict
{
    Equal,

    /// <summary>The stream has another last sequence.</summary>
    OtherEnd,

    /// <summary>The stream has the same last sequence, and fewer messages.</summary>
    Fewer,

    /// <summary>The stream has the same last sequence, and more messages.</summary>
    More,
}
