using System.Runtime.InteropServices;

namespace Bayou.Grains.Consumers;

/// <summary>
/// The messages of a subscription or consumer that are not acknowledged, each with its entry and the time when it is due again. The next due message is found
/// without a walk over the others.
/// </summary>
internal sealed class PendingMessages<TEntry>
    where TEntry : struct, IPendingEntry
{
    private readonly Dictionary<ulong, TEntry> _entries = [];
    private readonly Ranking<ulong> _due;

    public PendingMessages() => _due = new Ranking<ulong>((sequence, dueAt) => _entries.TryGetValue(sequence, out var entry) && entry.DueAt == dueAt);

    public int Count => _entries.Count;

    /// <summary>The pending sequences, in no order. Entries may be changed during an enumeration, but not added.</summary>
    public Dictionary<ulong, TEntry>.KeyCollection Sequences => _entries.Keys;

    /// <summary>No message is due before this; <see cref="DeliveryPump.Never"/> if no wait runs.</summary>
    public long NextDue => _due.Bound;

    /// <summary>The entry of a message; a null reference if the message is not pending.</summary>
    public ref TEntry this[ulong sequence] => ref CollectionsMarshal.GetValueRefOrNullRef(_entries, sequence);

    public bool Contains(ulong sequence) => _entries.ContainsKey(sequence);

    public bool TryGet(ulong sequence, out TEntry entry) => _entries.TryGetValue(sequence, out entry);

    /// <summary>Adds or replaces an entry, and starts its wait. False if the message was not pending before.</summary>
    public bool Set(ulong sequence, TEntry entry, out TEntry before)
    {
        ref var kept = ref CollectionsMarshal.GetValueRefOrAddDefault(_entries, sequence, out var wasPending);
        (before, kept) = (kept, entry);
        if (entry.DueAt != DeliveryPump.Never)
        {
            _due.Add(sequence, entry.DueAt);
        }

        return wasPending;
    }

    public bool Remove(ulong sequence, out TEntry entry)
    {
        var wasPending = _entries.Remove(sequence, out entry);
        if (_entries.Count == 0)
        {
            _due.Clear();
        }

        return wasPending;
    }

    /// <summary>Starts the wait of a message, or moves its end.</summary>
    public void Schedule(ulong sequence, ref TEntry entry, long dueAt)
    {
        if (entry.DueAt != dueAt)
        {
            entry.DueAt = dueAt;
            _due.Add(sequence, dueAt);
        }
    }

    /// <summary>Takes the message that is due first, if any is due, and stops its wait. The message stays pending.</summary>
    public bool TryTakeDue(long now, out ulong sequence, out long dueAt)
    {
        dueAt = DeliveryPump.Never;
        if (!_due.TryTake(now, out sequence))
        {
            return false;
        }

        ref var entry = ref this[sequence];
        (dueAt, entry.DueAt) = (entry.DueAt, DeliveryPump.Never);
        return true;
    }
}

/// <summary>A plan's entry for a pending message.</summary>
internal interface IPendingEntry
{
    /// <summary>
    /// When the message's wait is over; <see cref="DeliveryPump.Never"/> while the message has yet to be sent. Any other time is set by
    /// <see cref="PendingMessages{TEntry}.Schedule"/>.
    /// </summary>
    long DueAt { get; set; }
}
