using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>The forwarder's notes in the log of an outbox. They are kept among the positions of sources, which older versions preserve.</summary>
/// <param name="AsideTo">The messages up to this sequence that are still in the outbox are set aside.</param>
/// <param name="Offered">The message that is being sent out of turn, which is one of them or a probe; 0 for none.</param>
/// <param name="Listed">The <see cref="NumberOf">number</see> of the stream that a hub without a domain has listed, and that last acknowledged; or 0.</param>
/// <param name="HasGivenUpList">Whether the forwarder has waited in vain for that list, or for a stream in it, since then.</param>
internal readonly record struct OutboxMarks(ulong AsideTo, ulong Offered, ulong Listed, bool HasGivenUpList)
{
    private const string AsideKey = "\naside to";
    private const string OfferedKey = "\noffered";
    private const string ListedKey = "\nlisted";
    private const string GivenUpKey = "\nlist given up";

    /// <summary>Reads the marks. After a restore they may point beyond the <paramref name="last"/> message, where new ones will follow.</summary>
    public static OutboxMarks Read(SourceOffset[] logged, ulong last)
    {
        return new(Math.Min(Find(AsideKey), last), Find(OfferedKey), Find(ListedKey), Find(GivenUpKey) > 0);

        ulong Find(string key) => Array.Find(logged, mark => mark.Source == key)?.Sequence ?? 0;
    }

    /// <summary>Stands for the name of a stream, since a mark holds only a number.</summary>
    public static ulong NumberOf(string stream) => BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(stream)));

    public SourceOffset[] ToOffsets() => [new(AsideKey, AsideTo), new(OfferedKey, Offered), new(ListedKey, Listed), new(GivenUpKey, HasGivenUpList ? 1UL : 0)];
}
