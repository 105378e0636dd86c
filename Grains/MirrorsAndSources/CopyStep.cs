using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Keeps account of one excerpt on its way into a copy: what is stored, what is passed over, and where to go on. Sequences are the origin's.</summary>
internal sealed class CopyStep(ulong last)
{
    private readonly List<StoredMessage> _taken = [];
    private readonly List<(ulong Sequence, string Reason)> _aside = [];
    private ulong _lastDuplicate;

    /// <summary>The position after this step.</summary>
    public ulong After { get; private set; } = last;

    /// <summary>Whether the stream has refused a message that it may take later, as for lack of room.</summary>
    public bool IsHeldUp => Obstacle is not null;

    /// <summary>The reason why the copy is held up; null if it is not.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>The messages that cannot be stored, each with the reason.</summary>
    public IReadOnlyList<(ulong Sequence, string Reason)> Aside => _aside;

    /// <summary>The last message that is set aside or a duplicate; 0 for none.</summary>
    public ulong PassedTo => Math.Max(_aside.LastOrDefault().Sequence, _lastDuplicate);

    /// <summary>The last message that is stored; null for none.</summary>
    public StoredMessage? LastStored => _taken.LastOrDefault();

    /// <summary>Notes the next message as one that is offered to the stream.</summary>
    public void Take(StoredMessage message) => _taken.Add(message);

    public void SetAside(ulong sequence, string reason) => _aside.Add((sequence, reason));

    /// <summary>Leaves a message and all behind it to the next step.</summary>
    public void EndBefore(ulong sequence) => After = sequence - 1;

    /// <summary>Ends the step before a message that must not be passed over.</summary>
    public void HoldAt(ulong sequence, string reason) => (After, Obstacle) = (sequence - 1, $"message {sequence} of the origin cannot be stored: {reason}");

    /// <summary>Notes the stream's verdicts on the offered messages that it has not stored.</summary>
    public void Settle(PublishVerdict[] verdicts)
    {
        var notStored = verdicts.Select(verdict => _taken[verdict.Place].Sequence).ToHashSet();
        foreach (var verdict in verdicts)
        {
            var sequence = _taken[verdict.Place].Sequence;
            if (verdict.Reason != PublishRefusal.Duplicate)
            {
                StopAt(sequence, verdict);
                break;
            }

            _lastDuplicate = sequence;
        }

        _taken.RemoveAll(message => notStored.Contains(message.Sequence));
    }

    /// <summary>The stored messages up to a sequence.</summary>
    public SequenceRange[] StoredUpTo(ulong limit)
    {
        var stored = new RangeSet();
        foreach (var message in _taken.TakeWhile(message => message.Sequence <= limit))
        {
            stored.Add(new SequenceRange(message.Sequence, message.Sequence));
        }

        return [.. stored.Ranges];
    }

    /// <summary>All behind a refused message are refused with it, and come again.</summary>
    private void StopAt(ulong refused, PublishVerdict verdict)
    {
        var reason = verdict.Reason;
        _aside.RemoveAll(message => message.Sequence > refused);
        if (reason == PublishRefusal.CounterBroken)
        {
            After = refused;
            SetAside(refused, "the counter of its subject is broken");
        }
        else if (reason == PublishRefusal.SourceRemoved)
        {
            // A source that was removed ends, and need not wait for anything.
            After = refused - 1;
        }
        else
        {
            HoldAt(refused, reason == PublishRefusal.Sealed ? "the stream is sealed" : reason == PublishRefusal.Other ? verdict.Detail : "the stream is full");
        }
    }
}
