namespace Bayou.Workloads;

/// <summary>All workloads, and the draw of those that a world has. Few at a time reach deeper than all at once, which get in each other's way.</summary>
internal static class Catalog
{
    private static readonly Type[] Kinds =
    [
        .. typeof(Workload).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Workload)) && !type.IsAbstract)
            .OrderBy(static type => type.Name, StringComparer.Ordinal),
    ];

    public static List<Workload> Draw(World world)
    {
        var (all, options) = (Kinds.Select(kind => (Workload)Activator.CreateInstance(kind, world)!).ToList(), world.Options);
        if (options.Only.FirstOrDefault(name => !all.Exists(workload => workload.Name == name)) is { } unknown)
        {
            throw new ArgumentException($"There is no workload {unknown}. There are: {string.Join(", ", all.Select(static workload => workload.Name))}");
        }

        return all.FindAll(workload => workload.Fits && !options.Without.Contains(workload.Name) && (options.Only.Count > 0
            ? options.Only.Contains(workload.Name)
            : options.IsSoak ? workload.Share > 0 : Draws.For(options.Seed, $"share of {workload.Name}").Chance(workload.Share)));
    }
}
