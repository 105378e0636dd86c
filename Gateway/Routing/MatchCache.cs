namespace Bayou.Gateway.Routing;

/// <summary>
/// The matches of the last few hundred subjects that one publisher used. Owned by one thread of control, so that a repeated
/// subject costs one hash and one comparison and touches nothing shared but the tree's generation number.
/// </summary>
internal sealed class MatchCache(bool isOfClient)
{
    private const int MinSlotCount = 16;
    private const int MaxSlotCount = 512;

    // Most connections never publish, so this starts with nothing and grows only when two subjects want the same slot.
    private Slot[] _slots = [];

    public bool IsEmpty => _slots.Length == 0;

    /// <summary>The match of a subject, from this cache or else from the tree.</summary>
    public MatchResult Get(SubjectTree tree, ReadOnlySpan<byte> subject)
    {
        var slots = _slots;
        if (slots.Length == 0)
        {
            slots = Grow(tree, slots);
        }

        var hash = SubjectHash.Compute(subject);
        ref var slot = ref slots[hash & (uint)(slots.Length - 1)];
        var generation = tree.Generation;
        var isCurrent = slot.Generation == generation && slot.Result is not null;
        if (isCurrent && slot.Hash == hash && subject.SequenceEqual(slot.Result!.Subject))
        {
            return slot.Result;
        }

        var fresh = new Slot { Hash = hash, Generation = generation, Result = isOfClient ? tree.MatchPublished(subject) : tree.Match(subject) };
        if (isCurrent && slots.Length < MaxSlotCount)
        {
            slots = Grow(tree, slots);
        }

        slots[hash & (uint)(slots.Length - 1)] = fresh;
        return fresh.Result;
    }

    /// <summary>Forgets all matches. Any thread.</summary>
    public void Clear() => _slots = [];

    private Slot[] Grow(SubjectTree tree, Slot[] old)
    {
        var slots = new Slot[Math.Max(MinSlotCount, old.Length * 2)];
        foreach (var slot in old)
        {
            if (slot.Result is not null)
            {
                slots[slot.Hash & (uint)(slots.Length - 1)] = slot;
            }
        }

        _slots = slots;
        tree.Note(this);
        return slots;
    }

    private struct Slot
    {
        public uint Hash;
        public long Generation;
        public MatchResult? Result;
    }
}
