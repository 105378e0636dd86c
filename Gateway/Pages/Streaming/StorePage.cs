using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary><c>/streaming/storez</c>: the store, its limits and what it holds.</summary>
internal sealed class StorePage(Func<IMonitoringGrain> monitoring, StreamingOptions options, PageHead head)
{
    public async Task AnswerAsync(HttpContext context)
    {
        var totals = await monitoring().GetTotalsAsync();
        await StreamingAnswer.PageAsync(context, new StoreReport
        {
            ClusterId = head.ClusterId,
            ServerId = head.ServerId,
            Now = head.NowText,
            Type = TypeOf(totals),
            Limits = new StoreLimitsReport(await monitoring().GetLimitsAsync()),
            TotalMsgs = totals.Messages,
            TotalBytes = totals.Bytes,
            Unanswered = PageHead.OrNull(totals.Unanswered),
        }, StreamingJson.Default.StoreReport);
    }

    /// <summary>The store type. A clustered file store is reported as <c>RAFT_FILE</c>, although in Bayou it is the same store.</summary>
    private string TypeOf(StreamingTotals totals) =>
        options.Store == StoreKind.File && totals.Role is not null ? "RAFT_FILE" : options.Store.ToString().ToUpperInvariant();
}

/// <summary>The limits of a channel. Times are nanoseconds; 0 means no limit.</summary>
internal record ChannelLimitsReport
{
    public ChannelLimitsReport(ChannelLimits limits)
    {
        MaxMsgs = limits.MaxMessages;
        MaxBytes = limits.MaxBytes;
        MaxAge = GoFormat.Nanoseconds(limits.MaxAge);
        MaxSubscriptions = limits.MaxSubscriptions;
        MaxInactivity = GoFormat.Nanoseconds(limits.MaxInactivity);
    }

    public long MaxMsgs { get; }
    public long MaxBytes { get; }
    public long MaxAge { get; }
    public int MaxSubscriptions { get; }
    public long MaxInactivity { get; }
}

/// <summary>The limits in <c>/streaming/storez</c>, in this order: the number of channels, the default channel limits, the per-channel overrides.</summary>
internal sealed record StoreLimitsReport : ChannelLimitsReport
{
    public StoreLimitsReport(LimitStats stats)
        : base(stats.Global)
    {
        MaxChannels = stats.MaxChannels;
        Channels = stats.Channels.Count == 0
            ? null
            : new OrderedDictionary<string, ChannelLimitsReport>(
                stats.Channels.Select(static entry => KeyValuePair.Create(entry.Name, new ChannelLimitsReport(entry.Limits))));
    }

    [JsonPropertyOrder(-1)]
    public int MaxChannels { get; }

    /// <summary>By channel name or wildcard; left out when there are none.</summary>
    [JsonPropertyOrder(1)]
    public IReadOnlyDictionary<string, ChannelLimitsReport>? Channels { get; }
}

/// <summary>The content of <c>/streaming/storez</c>.</summary>
internal sealed record StoreReport
{
    public required string ClusterId { get; init; }
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public required string Type { get; init; }
    public required StoreLimitsReport Limits { get; init; }
    public long TotalMsgs { get; init; }
    public long TotalBytes { get; init; }

    /// <summary>Nodes that did not answer in time, so the totals may be incomplete; left out if all answered.</summary>
    public IReadOnlyList<string>? Unanswered { get; init; }
}
