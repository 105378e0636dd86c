using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>The forwarder's notes in the log of an outbox. They are kept among the positions of sources, which older versions preserve.</summary>
/// <param name="AsideTo">The messages up to this sequence that are still in the outbox are set aside.</param>
/// <param name="Offered">The message that is being sent out of turn, which is one of them or a probe; 0 for none.</param>
/// <param name="Listed">The streams that a hub without a domain has listed, and that have acknowledged.</param>
/// <param name="HasGivenUpList">Whether the forwarder has waited in vain for that list, or for a stream in it, since the last such ack.</param>
/// <param name="IsAnswered">Whether the hub is known to answer the leaf's requests.</param>
/// <param name="Domain">The domain of the last stream that has acknowledged and was known for the hub's; empty for none, and null before that.</param>
/// <param name="Taken">The forwarded subjects, as the settings had them, for which a stream that can be asked has acknowledged.</param>
internal readonly record struct OutboxMarks(ulong AsideTo, ulong Offered, string[] Listed, bool HasGivenUpList, bool IsAnswered, string? Domain, string[] Taken)
{
    private const string AsideKey = "\naside to";
    private const string OfferedKey = "\noffered";
    private const string ListedPrefix = "\nlisted ";
    private const string GivenUpKey = "\nlist given up";
    private const string AnsweredKey = "\nanswered";
    private const string DomainPrefix = "\ndomain ";
    private const string TakenPrefix = "\ntaken ";

    /// <summary>The marks that are texts. Each is a key of its own, with 1 while it holds.</summary>
    private string[] Texts =>
    [
        .. Listed.Select(static stream => ListedPrefix + stream), .. Taken.Select(static subject => TakenPrefix + subject),
        .. Domain is null ? [] : (string[])[DomainPrefix + Domain],
    ];

    /// <summary>Reads the marks. After a restore they may point beyond the <paramref name="last"/> message, where new ones will follow.</summary>
    public static OutboxMarks Read(SourceOffset[] logged, ulong last)
    {
        return new(
            Math.Min(Find(AsideKey), last), Find(OfferedKey), FindTexts(ListedPrefix), Find(GivenUpKey) > 0, Find(AnsweredKey) > 0,
            FindTexts(DomainPrefix).FirstOrDefault(), FindTexts(TakenPrefix));

        ulong Find(string key) => Array.Find(logged, mark => mark.Source == key)?.Sequence ?? 0;

        string[] FindTexts(string prefix) =>
            [.. from mark in logged where mark.Sequence > 0 && mark.Source.StartsWith(prefix, StringComparison.Ordinal) select mark.Source[prefix.Length..]];
    }

    /// <summary>The entries that make these marks of the <paramref name="former"/> ones.</summary>
    public SourceOffset[] ToOffsets(OutboxMarks former) =>
    [
        new(AsideKey, AsideTo), new(OfferedKey, Offered), new(GivenUpKey, HasGivenUpList ? 1UL : 0), new(AnsweredKey, IsAnswered ? 1UL : 0),
        .. Texts.Except(former.Texts, StringComparer.Ordinal).Select(static key => new SourceOffset(key, 1)),
        .. former.Texts.Except(Texts, StringComparer.Ordinal).Select(static key => new SourceOffset(key, 0)),
    ];
}
