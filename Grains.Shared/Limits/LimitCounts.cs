using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Bayou.Grains.Shared.Limits;

/// <summary>Counts how often each limit of an account has held back its clients. Any thread.</summary>
public sealed class LimitCounts
{
    private readonly ConcurrentDictionary<(string Account, string Limit), long> _counts = new();

    /// <summary>Counts one hit of a limit.</summary>
    /// <param name="account">The account.</param>
    /// <param name="limit">Name of the limit in the configuration.</param>
    public void Count(string account, string limit) => _counts.AddOrUpdate((account, limit), 1, static (_, count) => count + 1);

    /// <summary>One measurement for each limit that was ever reached; until then a single 0, so that the metric exists.</summary>
    public IEnumerable<Measurement<long>> Measure() => _counts.IsEmpty ? [new(0)] : _counts.Select(static one =>
        new Measurement<long>(one.Value, new("bayou.account", one.Key.Account), new("bayou.limit", one.Key.Limit)));
}
