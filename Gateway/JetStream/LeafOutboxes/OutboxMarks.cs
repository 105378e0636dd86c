using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>The forwarder's notes in the log of an outbox. They are kept among the positions of sources, which older versions preserve.</summary>
/// <param name="AsideTo">The messages up to this sequence that are still in the outbox are set aside.</param>
/// <param name="Offered">The message that is being sent out of turn, which is one of them or a probe; 0 for none.</param>
/// <param name="Listed">The streams that a hub without a domain has listed, and that have acknowledged.</param>
/// <param name="HasGivenUpList">Whether the forwarder has waited in vain for that list, or for a stream in it, since the last such ack.</param>
/// <param name="IsAnswered">Whether the hub is known to answer the leaf's requests.</param>
internal readonly record struct OutboxMarks(ulong AsideTo, ulong Offered, string[] Listed, bool HasGivenUpList, bool IsAnswered)
{
    private const string AsideKey = "\naside to";
    private const string OfferedKey = "\noffered";
    private const string ListedPrefix = "\nlisted ";
    private const string GivenUpKey = "\nlist given up";
    private const string AnsweredKey = "\nanswered";

    /// <summary>Reads the marks. After a restore they may point beyond the <paramref name="last"/> message, where new ones will follow.</summary>
    public static OutboxMarks Read(SourceOffset[] logged, ulong last)
    {
        var listed = logged.Where(static mark => mark.Sequence > 0 && mark.Source.StartsWith(ListedPrefix, StringComparison.Ordinal));
        string[] streams = [.. listed.Select(static mark => mark.Source[ListedPrefix.Length..])];
        return new(Math.Min(Find(AsideKey), last), Find(OfferedKey), streams, Find(GivenUpKey) > 0, Find(AnsweredKey) > 0);

        ulong Find(string key) => Array.Find(logged, mark => mark.Source == key)?.Sequence ?? 0;
    }

    /// <summary>The entries that make these marks of the <paramref name="former"/> ones.</summary>
    public SourceOffset[] ToOffsets(OutboxMarks former) =>
    [
        new(AsideKey, AsideTo), new(OfferedKey, Offered), new(GivenUpKey, HasGivenUpList ? 1UL : 0), new(AnsweredKey, IsAnswered ? 1UL : 0),
        .. Listed.Except(former.Listed, StringComparer.Ordinal).Select(static stream => new SourceOffset(ListedPrefix + stream, 1)),
        .. former.Listed.Except(Listed, StringComparer.Ordinal).Select(static stream => new SourceOffset(ListedPrefix + stream, 0)),
    ];
}
