using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/buckets</c> and <c>/bayou/object_stores</c>.</summary>
internal sealed record BucketsReport
{
    public required string ServerId { get; init; }

    public required string Now { get; init; }

    public required int Offset { get; init; }

    public required int Limit { get; init; }

    /// <summary>Buckets on this page.</summary>
    public required int Count { get; init; }

    public required int Total { get; init; }

    public required IReadOnlyList<BucketSummary> Buckets { get; init; }

    public static BucketsReport Of(FigurePage<BucketSummary> page, int offset, int limit, ServerIdentity identity, TimeProvider time) => new()
    {
        ServerId = identity.Id,
        Now = GoFormat.Time(time.GetUtcNow()),
        Offset = offset,
        Limit = limit,
        Count = page.Items.Count,
        Total = page.Total,
        Buckets = page.Items,
    };
}
