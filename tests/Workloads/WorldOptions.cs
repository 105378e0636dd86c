namespace Bayou.Workloads;

/// <summary>A seed, and the parts of its world that are left out.</summary>
public sealed record WorldOptions(int Seed)
{
    /// <summary>Workloads that run wherever they fit, in place of those that the seed draws; empty for the seed's.</summary>
    public IReadOnlyList<string> Only { get; init; } = [];

    /// <summary>Workloads and steps that are left out, such as <c>Buckets</c> or <c>Nemesis#3</c>.</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    /// <summary>How long traffic and faults last; null for the time that the seed draws.</summary>
    public TimeSpan? Storm { get; init; }

    /// <summary>Makes the world one hub with so many leaves of one server each; 0 for the sites that the seed draws.</summary>
    public int Trucks { get; init; }

    /// <summary>Makes the world a <see cref="Soaks.Soak"/>: fixed sites with all workloads and faults, for two hours by default.</summary>
    public bool IsSoak { get; init; }
}
