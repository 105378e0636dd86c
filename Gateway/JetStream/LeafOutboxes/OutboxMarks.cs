using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>The forwarder's notes in the log of an outbox. They are kept among the positions of sources, which older versions preserve.</summary>
/// <param name="AsideTo">The messages up to this sequence that are still in the outbox are set aside.</param>
/// <param name="Offered">The message that is being sent out of turn, which is one of them or a probe; 0 for none.</param>
internal readonly record struct OutboxMarks(ulong AsideTo, ulong Offered)
{
    private const string AsideKey = "\naside to";
    private const string OfferedKey = "\noffered";

    /// <summary>Reads the marks. After a restore they may point beyond the <paramref name="last"/> message, where new ones will follow.</summary>
    public static OutboxMarks Read(SourceOffset[] logged, ulong last) => new(
        Math.Min(Array.Find(logged, static mark => mark.Source == AsideKey)?.Sequence ?? 0, last),
        Array.Find(logged, static mark => mark.Source == OfferedKey)?.Sequence ?? 0);

    public SourceOffset[] ToOffsets() => [new(AsideKey, AsideTo), new(OfferedKey, Offered)];
}
