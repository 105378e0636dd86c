using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Metadata.Log;

namespace Bayou.Grains.Administration;

/// <summary>Spreads the replicas of the whole cluster.</summary>
public sealed partial class ClusterAdministration
{
    public Task<AdminResult> BalanceAsync(bool dryRun) => DecideAsync(async (known, _) =>
    {
        if (!dryRun)
        {
            if (await host.RequireLevelAsync(FormatLevels.Zones) is { } obstacle)
            {
                return new AdminResult { Outcome = AdminOutcome.Refused, Message = obstacle };
            }

            await silos.GatherTagsAsync();
        }

        var absent = known.Metadata.Silos.Present.Where(silo => !known.IsAlive(silo) || known.Metadata.Silos.All[silo].IsDrained).ToList();
        var command = new MetadataCommand { Balance = new Balance { Absent = { absent.Select(static silo => silo.Value) } }, ZoneTag = host.ZoneTag };
        var after = known.Metadata.Preview(command, out var _);
        var moves = PlacementDifference.Between(known.Metadata, after);
        if (!dryRun && moves.Count > 0)
        {
            await host.Metadata.ChangeSiloAsync(command);
            await host.Metadata.PassBarrierAsync();
        }

        var zones = after.ZonesBy(host.ZoneTag);
        var exposed = after.Channels.Values.Count(placement => placement.Replicas.Count > 1 && zones.FindFatal(placement.Replicas).Any());
        List<string> warnings = [.. absent.Select(silo => $"{known.NameOf(silo)} is down or drained. What has a replica there is not moved.")];
        warnings.AddRange(FindLackOfRoom(known, after));
        if (exposed > 0)
        {
            warnings.Add($"Streams with several replicas that still depend on one zone: {exposed}. Only three zones and three replicas prevent that.");
        }

        return new AdminResult
        {
            Outcome = moves.Count > 0 ? AdminOutcome.Done : AdminOutcome.Unchanged,
            Message = moves.Count > 0
                ? $"Replicas that move: {moves.Count}. The servers share the leaders evenly afterwards."
                : "The replicas are spread as well as they can be.",
            Moves = moves,
            Warnings = warnings,
        };
    });
}
