using Bayou.Gateway.Routing;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The figures of a subject tree, in <c>/subsz</c> and for each account in <c>/accountz</c>.</summary>
internal record SublistReport
{
    public SublistReport(SubjectTreeStatistics tree)
    {
        NumSubscriptions = tree.Count;
        NumCache = tree.CachedCount;
        NumInserts = tree.InsertCount;
        NumRemoves = tree.RemoveCount;
        NumMatches = tree.MatchCount;
        CacheHitRate = tree.CacheHitRate;
        MaxFanout = tree.MaxFanOut;
        AvgFanout = tree.AverageFanOut;
    }

    public int NumSubscriptions { get; }
    public int NumCache { get; }
    public long NumInserts { get; }
    public long NumRemoves { get; }
    public long NumMatches { get; }
    public double CacheHitRate { get; }
    public int MaxFanout { get; }
    public double AvgFanout { get; }
}
