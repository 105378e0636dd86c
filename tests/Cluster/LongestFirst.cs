using Bayou.ClusterTests;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Failover;
using Bayou.ClusterTests.WalkThrough;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Bayou.ClusterTests;

/// <summary>Order of the collections, of which two run at a time: the longest begins first, or it would run alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Names = [ThreeNodes.Collection, nameof(WalkThroughTests), nameof(ChaosTests)];

    /// <inheritdoc/>
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : notnull, ITestCollection =>
        [.. testCollections.OrderBy(static collection => PlaceOf(collection.TestCollectionDisplayName)).ThenBy(static collection => collection.UniqueID)];

    private static int PlaceOf(string collection)
    {
        var place = Array.FindIndex(Names, name => collection.Contains(name, StringComparison.Ordinal));
        return place < 0 ? Names.Length : place;
    }
}
