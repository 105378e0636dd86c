using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Administration;

/// <summary>Works out which messages a purge leaves, where the channel's leader is of a release before 0.5.0 and does not tell. Pure.</summary>
internal static class PurgePlan
{
    /// <summary>The sequence of the oldest message that stays, or the last sequence plus one if none does.</summary>
    /// <param name="first">The oldest message; one more than <paramref name="last"/> if there is none.</param>
    /// <param name="last">The newest message.</param>
    /// <param name="lost">Sequences in between that have no message, in order.</param>
    /// <param name="before">Messages below this sequence are removed; null for all messages.</param>
    /// <param name="keep">Number of newest messages to keep; null for none.</param>
    public static ulong FirstToStay(ulong first, ulong last, IReadOnlyList<SequenceRange> lost, ulong? before, ulong? keep)
    {
        var end = last + 1;
        var wanted = keep is { } count ? FirstOfNewest(end, lost, count) : Math.Min(before ?? end, end);
        return Math.Max(first, wanted);
    }

    private static ulong FirstOfNewest(ulong end, IReadOnlyList<SequenceRange> lost, ulong count)
    {
        foreach (var range in lost.Reverse())
        {
            var behind = end - range.Last - 1;
            if (count <= behind)
            {
                break;
            }

            (end, count) = (range.First, count - behind);
        }

        return end - Math.Min(count, end);
    }
}
