namespace Bayou.Gateway.Routing;

/// <summary>The figures of <c>/subsz</c>.</summary>
internal sealed record SubjectTreeStatistics(
    int Count, int CachedCount, long InsertCount, long RemoveCount, long MatchCount, double CacheHitRate, int MaxFanOut, double AverageFanOut)
{
    /// <summary>Sums the statistics of several trees.</summary>
    public static SubjectTreeStatistics Sum(IEnumerable<SubjectTreeStatistics> trees)
    {
        SubjectTreeStatistics[] all = [.. trees];
        var (matchCount, cachedCount) = (all.Sum(static tree => tree.MatchCount), all.Sum(static tree => tree.CachedCount));
        return new SubjectTreeStatistics(
            all.Sum(static tree => tree.Count),
            cachedCount,
            all.Sum(static tree => tree.InsertCount),
            all.Sum(static tree => tree.RemoveCount),
            matchCount,
            all.Sum(static tree => tree.CacheHitRate * tree.MatchCount) / Math.Max(matchCount, 1),
            all.Select(static tree => tree.MaxFanOut).DefaultIfEmpty().Max(),
            all.Sum(static tree => tree.AverageFanOut * tree.CachedCount) / Math.Max(cachedCount, 1));
    }
}
