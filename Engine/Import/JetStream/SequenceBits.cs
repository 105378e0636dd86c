using System.Runtime.InteropServices;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>A set of sequences that come in any order, as bits.</summary>
internal sealed class SequenceBits
{
    private const byte Magic = 22;
    private const int WordBits = 64;

    private readonly Dictionary<ulong, ulong> _words = [];

    public bool Contains(ulong sequence) => _words.Count > 0 && (_words.GetValueOrDefault(sequence / WordBits) & BitOf(sequence)) != 0;

    public void Add(ulong sequence) => AddWord(sequence / WordBits, BitOf(sequence));

    public void Add(SequenceBits other)
    {
        foreach (var (place, bits) in other._words)
        {
            AddWord(place, bits);
        }
    }

    /// <summary>Adds a set as nats-server encodes it: the nodes of a tree, each with its first sequence, its bits and its height.</summary>
    public void Add(ref FieldReader reader)
    {
        var words = (reader.ReadByte(), reader.ReadByte()) switch
        {
            (Magic, 1) => 64UL,
            (Magic, 2) => 32UL,
            _ => throw new InvalidDataException("its set of deleted messages has an unknown format"),
        };
        var nodes = reader.ReadUInt32();
        reader.ReadUInt32();
        for (; nodes > 0; nodes--)
        {
            var first = reader.ReadUInt64() / WordBits;
            for (var word = 0UL; word < words; word++)
            {
                AddWord(first + word, reader.ReadUInt64());
            }

            reader.ReadUInt16();
        }
    }

    private static ulong BitOf(ulong sequence) => 1UL << (int)(sequence % WordBits);

    private void AddWord(ulong place, ulong bits)
    {
        if (bits != 0)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_words, place, out _) |= bits;
        }
    }
}
