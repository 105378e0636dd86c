using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Administration;

/// <summary>Works out which sequences to read for an operator, so that of millions of messages only the shown ones are read. Pure.</summary>
internal static class MessagePlan
{
    /// <summary>The selected sequences as ranges without gaps, oldest first.</summary>
    public static IReadOnlyList<SequenceRange> Select(HeldMessages held, MessageSelection selection)
    {
        var first = Math.Max(held.FirstSequence, selection.From ?? (selection.Since is null ? 0 : held.Since));
        var end = Math.Min(held.LastSequence + 1, selection.Before ?? ulong.MaxValue);
        return selection is { From: null, Since: null } ? LastBelow(end, first, held.Gaps, selection.Limit) : FirstFrom(first, end, held.Gaps, selection.Limit);
    }

    /// <summary>The sequence at which a durable continues: one in the channel's range, or the next one to be published.</summary>
    public static ulong Find(HeldMessages held, DurablePosition position)
    {
        var wanted = position switch
        {
            { IsNewest: true } => LastBelow(held.LastSequence + 1, held.FirstSequence, held.Gaps, limit: 1) is [var newest] ? newest.First : ulong.MaxValue,
            { Time: not null } => held.Since,
            _ => position.Sequence ?? 0,
        };
        return Math.Clamp(wanted, held.FirstSequence, held.LastSequence + 1);
    }

    private static List<SequenceRange> FirstFrom(ulong first, ulong end, IReadOnlyList<SequenceRange> gaps, int limit)
    {
        var (found, left) = (new List<SequenceRange>(), (ulong)limit);
        foreach (var gap in gaps.Where(gap => gap.Last >= first).Append(new SequenceRange(end, end)))
        {
            var next = Math.Min(Math.Min(gap.First, end), first + left);
            if (next > first)
            {
                found.Add(new SequenceRange(first, next - 1));
                left -= next - first;
            }

            first = Math.Max(first, gap.Last + 1);
            if (left == 0 || first >= end)
            {
                break;
            }
        }

        return found;
    }

    private static List<SequenceRange> LastBelow(ulong end, ulong first, IReadOnlyList<SequenceRange> gaps, int limit)
    {
        var (found, left) = (new List<SequenceRange>(), (ulong)limit);
        foreach (var gap in gaps.Where(gap => gap.First < end).Reverse().Append(new SequenceRange(0, first - 1)))
        {
            var begin = Math.Max(Math.Max(gap.Last + 1, first), end - Math.Min(end, left));
            if (begin < end)
            {
                found.Insert(0, new SequenceRange(begin, end - 1));
                left -= end - begin;
            }

            end = Math.Min(end, gap.First);
            if (left == 0 || end <= first)
            {
                break;
            }
        }

        return found;
    }
}
