using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The matches of the last few hundred subjects that one publisher used. Owned by one thread of control, so that a repeated
/// subject costs a comparison, perhaps a hash, and touches nothing shared but the tree's generation number.
/// Subjects that are used once, like reply inboxes and ack subjects, share a match that <see cref="MatchResult.HoldsFor"/> them: the newest one, or
/// that of a subject which differs only in its last token. So the answers to many clients, who take turns, do not search the tree either.
/// </summary>
internal sealed class MatchCache(bool isOfClient)
{
    private const int MinSlotCount = 16;
    private const int MaxSlotCount = 512;

    // Most connections never publish, so this starts with nothing and grows only when two subjects want the same slot.
    // The slots for hashes are a power of two. One more, the last, has the match that is shared.
    private Slot[] _slots = [];

    /// <summary>Hash of the subject that was asked for last. Most publishers use one subject many times in a row, which then need not be hashed.</summary>
    private uint _lastHash;

    public bool IsEmpty => _slots.Length == 0;

    /// <summary>The match of a subject, from this cache or else from the tree.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public MatchResult Get(SubjectTree tree, ReadOnlySpan<byte> subject)
    {
        var slots = _slots;
        return slots.Length > 0 && SlotOf(slots, _lastHash) is { Result: { } last } slot
            && slot.Generation == tree.Generation && subject.SequenceEqual(last.Subject)
            ? last
            : Find(tree, slots.Length > 0 ? slots : Grow(tree, slots), subject);
    }

    /// <summary>Forgets all matches. Any thread.</summary>
    public void Clear() => _slots = [];

    private static ref Slot SlotOf(Slot[] slots, uint hash) => ref slots[hash & (uint)(slots.Length - 2)];

    private MatchResult Find(SubjectTree tree, Slot[] slots, ReadOnlySpan<byte> subject)
    {
        var hash = _lastHash = SubjectHash.Compute(subject);
        ref var slot = ref SlotOf(slots, hash);
        var generation = tree.Generation;
        var isCurrent = slot.Generation == generation && slot.Result is not null;
        if (isCurrent && slot.Hash == hash && subject.SequenceEqual(slot.Result!.Subject))
        {
            return slot.Result;
        }

        if (slots[^1] is { Result: { } shared } newest && newest.Generation == generation && shared.HoldsFor(subject))
        {
            return shared;
        }

        var stemHash = SubjectHash.Compute(subject[..(subject.LastIndexOf(SubjectRules.Separator) + 1)]);
        var sibling = SlotOf(slots, stemHash);
        var isStemTaken = sibling.Generation == generation && sibling.Result is not null;
        if (isStemTaken && sibling is { IsShared: true } && sibling.Hash == stemHash && sibling.Result!.HoldsFor(subject))
        {
            return sibling.Result;
        }

        var fresh = new Slot { Hash = hash, Generation = generation, Result = isOfClient ? tree.MatchPublished(subject) : tree.Match(subject) };
        var isShared = fresh.Result.OpenBytes > 0 && fresh.Result.Generation == generation && !(isOfClient && tree.HasMappings);
        if ((isCurrent || (isShared && isStemTaken)) && slots.Length < MaxSlotCount)
        {
            slots = Grow(tree, slots);
        }

        SlotOf(slots, hash) = fresh;
        if (isShared)
        {
            slots[^1] = fresh;
            SlotOf(slots, stemHash) = fresh with { Hash = stemHash, IsShared = true };
        }

        return fresh.Result;
    }

    private Slot[] Grow(SubjectTree tree, Slot[] old)
    {
        var slots = new Slot[Math.Max(MinSlotCount, (old.Length - 1) * 2) + 1];
        foreach (var slot in old.AsSpan(0, Math.Max(0, old.Length - 1)))
        {
            if (slot.Result is not null)
            {
                SlotOf(slots, slot.Hash) = slot;
            }
        }

        _slots = slots;
        tree.Note(this);
        return slots;
    }

    private struct Slot
    {
        /// <summary>The hash of the subject; if <see cref="IsShared"/>, of the subject without its last token.</summary>
        public uint Hash;
        public bool IsShared;
        public long Generation;
        public MatchResult? Result;
    }
}
