using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication.Balance;

/// <summary>
/// Plans which groups a silo hands over, so that all silos lead the same number of groups, give or take one. Pure. Every silo plans for itself, from the counts
/// that all silos report. Each transfer goes to a silo that leads at least two groups fewer, so with true counts no transfer worsens the balance, and a
/// balanced cluster plans none. Silos that plan at the same time could overload the same target, so a silo gives up only its surplus over the average, or one
/// group if that surplus is zero.
/// </summary>
internal static class LeaderBalance
{
    /// <summary>Plans which groups <paramref name="own"/> gives up now, at most <paramref name="limit"/>, in the order given.</summary>
    /// <param name="own">The silo that plans.</param>
    /// <param name="led">How many groups each eligible silo leads; a silo that is missing here is to lead none.</param>
    /// <param name="groups">The groups that <paramref name="own"/> leads.</param>
    /// <param name="limit">The maximum number of transfers.</param>
    public static IReadOnlyList<LeaderTransfer> Plan(SiloNumber own, IReadOnlyDictionary<SiloNumber, int> led, IEnumerable<LedGroup> groups, int limit)
    {
        var counts = new SortedDictionary<SiloNumber, int>(led.ToDictionary());
        var isExempt = !counts.ContainsKey(own);
        var transfers = new List<LeaderTransfer>();
        limit = isExempt ? limit : Math.Min(limit, Surplus(own, led));
        foreach (var group in groups.TakeWhile(_ => transfers.Count < limit))
        {
            var target = group.Successors.Where(silo => silo != own && counts.ContainsKey(silo)).OrderBy(silo => (counts[silo], silo)).FirstOrDefault();
            if (target == SiloNumber.None || (!isExempt && counts[own] - counts[target] < 2))
            {
                continue;
            }

            transfers.Add(new LeaderTransfer(group.Group, target));
            counts[target]++;
            if (!isExempt)
            {
                counts[own]--;
            }
        }

        return transfers;
    }

    /// <summary>How many groups a silo may give up at a time; 0 unless another silo leads at least two groups fewer.</summary>
    public static int Surplus(SiloNumber own, IReadOnlyDictionary<SiloNumber, int> led)
    {
        if (!led.TryGetValue(own, out var count))
        {
            return int.MaxValue;
        }

        var average = (led.Values.Sum() + led.Count - 1) / led.Count;
        return count - led.Values.Min() < 2 ? 0 : Math.Max(1, count - average);
    }
}

/// <summary>A group that a silo leads.</summary>
/// <param name="Group">The group.</param>
/// <param name="Successors">The silos whose voters have all committed entries.</param>
internal readonly record struct LedGroup(GroupId Group, IReadOnlyList<SiloNumber> Successors);

/// <summary>A group that another silo is to lead.</summary>
internal readonly record struct LeaderTransfer(GroupId Group, SiloNumber Target);
