using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary><c>/streaming/clientsz</c>: the sessions, or one of them with <c>client=</c>.</summary>
internal sealed class ClientsPage(Func<IMonitoringGrain> monitoring, PageHead head)
{
    public Task AnswerAsync(HttpContext context)
    {
        var query = PageQuery.Parse(context.Request.Query);
        return PageQuery.Text(context.Request.Query, "client") is { } client
            ? AnswerOneAsync(context, client, query.WithSubscriptions)
            : AnswerListAsync(context, query);
    }

    private async Task AnswerOneAsync(HttpContext context, string client, bool withSubscriptions)
    {
        var stats = await monitoring().GetClientAsync(new ClientId(client), withSubscriptions);
        if (stats is null)
        {
            await StreamingAnswer.NotFoundAsync(context, $"Client {client} not found");
        }
        else
        {
            await StreamingAnswer.PageAsync(context, ClientReport.Of(stats), StreamingJson.Default.ClientReport);
        }
    }

    private async Task AnswerListAsync(HttpContext context, PageQuery query)
    {
        var page = await monitoring().GetClientsAsync(query.Offset, query.Limit, query.WithSubscriptions);
        await StreamingAnswer.PageAsync(context, new ClientsReport
        {
            ClusterId = head.ClusterId,
            ServerId = head.ServerId,
            Now = head.NowText,
            Offset = query.Offset,
            Limit = query.Limit,
            Count = page.Items.Count,
            Total = page.Total,
            Clients = [.. page.Items.Select(ClientReport.Of)],
            Unanswered = PageHead.OrNull(page.Unanswered),
        }, StreamingJson.Default.ClientsReport);
    }
}

/// <summary>The content of <c>/streaming/clientsz</c>.</summary>
internal sealed record ClientsReport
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
    public required IReadOnlyList<ClientReport> Clients { get; init; }
}
