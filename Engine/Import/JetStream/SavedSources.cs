using System.Text;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// The positions of a stream in its sources, which nats-server notes from 2.15 on. They outlive the messages that show them.
/// <code>
///   u8 version; u64 each: number of sources, the stream's next sequence
///   for each source: its key, a varint with its position, the identity of its origin; each text has a varint with its length before it
/// </code>
/// </summary>
/// <param name="Next">Messages from this sequence on are newer than the positions.</param>
/// <param name="Positions">By the keys of the sources, as far as the header of a copied message has them.</param>
public sealed record SavedSources(ulong Next, IReadOnlyDictionary<string, (ulong Sequence, string Identity)> Positions)
{
    public const string File = "sources.db";

    private static readonly SavedSources None = new(0, new Dictionary<string, (ulong, string)>(StringComparer.Ordinal));

    /// <summary>Makes such a file, without identities.</summary>
    public static byte[] Write(ulong next, IReadOnlyList<(string Key, ulong Sequence)> positions)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write((byte)1);
        writer.Write((ulong)positions.Count);
        writer.Write(next);
        foreach (var (key, sequence) in positions)
        {
            writer.Write(key);
            writer.Write7BitEncodedInt64((long)sequence);
            writer.Write(string.Empty);
        }

        return bytes.ToArray();
    }

    /// <summary>Reads the file in the folder of a stream. Without one, or with one that a crash has cut short, there are no positions.</summary>
    internal static SavedSources Read(NatsFolder folder, Action<Damage> report)
    {
        var positions = new Dictionary<string, (ulong, string)>(StringComparer.Ordinal);
        if (!folder.Has(File))
        {
            return None;
        }

        try
        {
            var reader = new FieldReader(folder.Read(File));
            if (reader.ReadByte() is > 1 and var version)
            {
                report(folder.DamageIn(File, $"the list of its sources has version {version}, which is not known"));
                return None;
            }

            var (count, next) = (reader.ReadUInt64(), reader.ReadUInt64());
            for (; count > 0; count--)
            {
                var key = string.Join(' ', Encoding.UTF8.GetString(reader.Read(reader.ReadNumber())).Split(' ').Take(3));
                positions[key] = (reader.ReadNumber(), Encoding.UTF8.GetString(reader.Read(reader.ReadNumber())));
            }

            return new SavedSources(next, positions);
        }
        catch (InvalidDataException)
        {
            // nats-server, too, then goes by the messages.
            return None;
        }
    }
}
