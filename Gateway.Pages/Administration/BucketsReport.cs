using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/buckets</c> and <c>/bayou/object_stores</c>.</summary>
internal sealed record BucketsReport : PagedReport
{
    public required IReadOnlyList<BucketSummary> Buckets { get; init; }

    public static BucketsReport Of(FigurePage<BucketSummary> page, int offset, int limit) => new()
    {
        Offset = offset,
        Limit = limit,
        Count = page.Items.Count,
        Total = page.Total,
        Buckets = page.Items,
    };
}
