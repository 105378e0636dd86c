using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Permissions;

/// <summary>
/// Caches whether a connection may publish to its recent subjects: 128 of them, as in nats-server. Owned by the connection's read loop. Slots reuse their
/// buffers, so a message costs no allocation even when subjects evict each other.
/// </summary>
internal sealed class PublishVerdicts(PublishRules rules, byte[] domainPrefix)
{
    private const int SlotCount = 128;

    /// <summary>Longer subjects are checked on every publish: caching them would take too much memory per connection.</summary>
    private const int MaxSubjectBytes = 256;

    // Allocated on first use, since most connections never publish.
    private Slot[]? _slots;

    public bool Allow(ReadOnlySpan<byte> subject)
    {
        if (subject.Length > MaxSubjectBytes)
        {
            return rules.Allow(subject, domainPrefix);
        }

        var hash = SubjectHash.Compute(subject);
        ref var slot = ref (_slots ??= new Slot[SlotCount])[hash % SlotCount];
        if (slot.Hash == hash && slot.Subject is { } known && subject.SequenceEqual(known.AsSpan(0, slot.Length)))
        {
            return slot.IsAllowed;
        }

        var isAllowed = rules.Allow(subject, domainPrefix);
        if (slot.Subject is null || slot.Subject.Length < subject.Length)
        {
            slot.Subject = new byte[subject.Length];
        }

        subject.CopyTo(slot.Subject);
        slot.Length = subject.Length;
        slot.Hash = hash;
        slot.IsAllowed = isAllowed;
        return isAllowed;
    }

    private struct Slot
    {
        public byte[]? Subject;
        public int Length;
        public uint Hash;
        public bool IsAllowed;
    }
}
