using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Administration;

/// <summary>Works out which message an operator means. Pure.</summary>
internal static class MessagePlan
{
    /// <summary>The sequence at which a durable continues: one in the channel's range, or the next one to be published.</summary>
    public static ulong Find(HeldMessages held, DurablePosition position)
    {
        var wanted = position switch
        {
            { IsNewest: true } => Newest(held) is var newest && newest >= held.FirstSequence ? newest : ulong.MaxValue,
            { Time: not null } => held.Since,
            _ => position.Sequence ?? 0,
        };
        return Math.Clamp(wanted, held.FirstSequence, held.LastSequence + 1);
    }

    private static ulong Newest(HeldMessages held) => held.Newest
        ?? held.Gaps.Reverse().Aggregate(held.LastSequence, static (last, gap) => gap.First <= last && last <= gap.Last ? gap.First - 1 : last);
}
