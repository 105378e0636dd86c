using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Runtime.Placement;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>Finds the silo for a call: by this silo's cache, which may be stale, else by the directory, else by placing the grain.</summary>
internal sealed class GrainLocator(SimulatedSilo silo) : IPlacementContext
{
    private readonly TimeSpan _cacheLife = silo.Services.Read<GrainDirectoryOptions>().MaximumCacheTTL;
    private readonly Dictionary<GrainId, (SimulatedSilo Silo, TimeSpan Used)> _cache = [];
    private readonly Dictionary<GrainId, List<GrainCall>> _searches = [];

    public SiloAddress LocalSilo => silo.Address;

    public SiloStatus LocalSiloStatus => silo.Membership.Status;

    public void Route(GrainCall call)
    {
        if (_searches.TryGetValue(call.Target, out var waiting))
        {
            waiting.Add(call);
        }
        else if (OrleansParts.ClassOf(call.Target.Type).Workers > 0 && LocalSiloStatus == SiloStatus.Active)
        {
            silo.Send(call, silo);
        }
        else if (_cache.TryGetValue(call.Target, out var known) && silo.Now - known.Used < _cacheLife && !silo.HasGivenUp(known.Silo))
        {
            Remember(call.Target, known.Silo);
            silo.Send(call, known.Silo);
        }
        else
        {
            _searches[call.Target] = [call];
            silo.Post(() => silo.Watch(SearchAsync(call)));
        }
    }

    public void Remember(GrainId grain, SimulatedSilo where) => _cache[grain] = (where, silo.Now);

    public void Forget(GrainId grain) => _cache.Remove(grain);

    /// <summary>Asks the owner of a grain's entry in the directory.</summary>
    public Task<T> AskOwnerAsync<T>(GrainId grain, string name, Func<SimulatedSilo, T> question)
    {
        var owner = GrainDirectory.OwnerOf(grain, silo.Membership.Active) ?? silo;
        return silo.AskAsync(owner, name, () => question(owner));
    }

    /// <summary>Chooses the silo for a new activation.</summary>
    public async Task<SimulatedSilo> PlaceAsync(GrainId grain, Dictionary<string, object> context)
    {
        var target = new PlacementTarget(grain, context, default, 0);
        if (OrleansParts.ClassOf(grain.Type).Placement is { } strategy)
        {
            var director = silo.Services.GetRequiredKeyedService<IPlacementDirector>(strategy.GetType());
            return silo.World.FindSilo(await director.OnAddActivation(strategy, target, this))!;
        }

        // Orleans' default goes by the load of the machines, and prefers the own silo among equals.
        var compatible = GetCompatibleSilos(target);
        var random = silo.World.Random;
        return silo.World.FindSilo(IPlacementDirector.GetPlacementHint(context, compatible)
            ?? (compatible.Contains(LocalSilo) && random.Next(2) == 0 ? LocalSilo : compatible[random.Next(compatible.Length)]))!;
    }

    public SiloAddress[] GetCompatibleSilos(PlacementTarget target) => silo.Membership.Active is { Count: > 0 } active
        ? [.. active.Select(static member => member.Address)]
        : throw new OrleansException($"No active nodes are compatible with grain {target.GrainIdentity.Type}.");

    public IReadOnlyDictionary<ushort, SiloAddress[]> GetCompatibleSilosWithVersions(PlacementTarget target) =>
        new Dictionary<ushort, SiloAddress[]> { [0] = GetCompatibleSilos(target) };

    private async Task SearchAsync(GrainCall first)
    {
        var grain = first.Target;
        Action<GrainCall> release;
        try
        {
            var found = OrleansParts.ClassOf(grain.Type).Workers > 0 ? null : await AskOwnerAsync(grain, "Lookup", owner => owner.Directory.Find(grain, owner));
            var where = found is not null && !silo.HasGivenUp(found.Silo) ? found.Silo : await PlaceAsync(grain, first.Context);
            Remember(grain, where);
            release = call => silo.Send(call, where);
        }
        catch (Exception exception)
        {
            release = call => silo.Reject(call, exception);
        }

        _searches.Remove(grain, out var waiting);
        waiting!.ForEach(release);
    }
}
