using System.Globalization;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary><c>/streaming/channelsz</c>: the channels by name, in full with <c>subs=1</c>, or one of them with <c>channel=</c>.</summary>
internal sealed class ChannelsPage(Func<IMonitoringGrain> monitoring, PageHead head)
{
    public Task AnswerAsync(HttpContext context)
    {
        var query = PageQuery.Parse(context.Request.Query);
        if (PageQuery.Text(context.Request.Query, "channel") is { } channel)
        {
            return AnswerOneAsync(context, channel, query.WithSubscriptions);
        }

        return query.WithSubscriptions ? AnswerListAsync(context, query) : AnswerNamesAsync(context, query);
    }

    private async Task AnswerOneAsync(HttpContext context, string channel, bool withSubscriptions)
    {
        var stats = await monitoring().GetChannelAsync(new ChannelName(channel), withSubscriptions);
        if (stats is null)
        {
            await StreamingAnswer.NotFoundAsync(context, $"Channel {channel} not found");
        }
        else
        {
            await StreamingAnswer.PageAsync(context, ChannelReport.Of(stats), StreamingJson.Default.ChannelReport);
        }
    }

    private async Task AnswerListAsync(HttpContext context, PageQuery query)
    {
        var page = await monitoring().GetChannelsAsync(query.Offset, query.Limit);
        await StreamingAnswer.PageAsync(context, Head(query, page.Items.Count, page.Total) with
        {
            Channels = page.Items.Count == 0 ? null : [.. page.Items.Select(ChannelReport.Of)],
            Unanswered = PageHead.OrNull(page.Unanswered),
        }, StreamingJson.Default.ChannelszReport);
    }

    private async Task AnswerNamesAsync(HttpContext context, PageQuery query)
    {
        var page = await monitoring().GetChannelNamesAsync(query.Offset, query.Limit);
        await StreamingAnswer.PageAsync(context, Head(query, page.Items.Count, page.Total) with
        {
            Names = page.Items.Count == 0 ? null : page.Items,
        }, StreamingJson.Default.ChannelszReport);
    }

    private ChannelszReport Head(PageQuery query, int count, int total) => new()
    {
        ClusterId = head.ClusterId,
        ServerId = head.ServerId,
        Now = head.NowText,
        Offset = query.Offset,
        Limit = query.Limit,
        Count = count,
        Total = total,
    };
}

/// <summary>The content of <c>/streaming/channelsz</c>; an empty list is left out.</summary>
internal sealed record ChannelszReport
{
    public required string ClusterId { get; init; }
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public int Offset { get; init; }
    public int Limit { get; init; }
    public int Count { get; init; }
    public int Total { get; init; }

    /// <summary>Nodes that did not answer in time, so the page may be incomplete; left out if all answered.</summary>
    public IReadOnlyList<string>? Unanswered { get; init; }
    public IReadOnlyList<string>? Names { get; init; }
    public IReadOnlyList<ChannelReport>? Channels { get; init; }
}

/// <summary>The paging parameters of a request. A value that cannot be parsed counts as not given, as in NATS Streaming.</summary>
internal readonly record struct PageQuery(int Offset, int Limit, bool WithSubscriptions)
{
    private const int DefaultLimit = 1024;

    public static PageQuery Parse(IQueryCollection query) => new(
        Math.Max(0, Number(query, "offset")),
        Number(query, "limit") is var limit and > 0 ? limit : DefaultLimit,
        Text(query, "subs") == "1");

    /// <summary>The first value of a query parameter; null if it is missing or empty.</summary>
    public static string? Text(IQueryCollection query, string name) =>
        query[name] is [{ Length: > 0 } first, ..] ? first : null;

    private static int Number(IQueryCollection query, string name) =>
        int.TryParse(Text(query, name), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) ? value : 0;
}
