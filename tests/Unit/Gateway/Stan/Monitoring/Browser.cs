using System.Text;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Gateway.Stan.Monitoring;

/// <summary>Reads pages as an HTTP client.</summary>
internal sealed class Browser(IMonitoringGrain monitoring, StreamingOptions? options = null)
{
    public static readonly DateTimeOffset Start = new(2026, 3, 4, 5, 6, 7, TimeSpan.Zero);

    private readonly Moment _start = new(Start, TimeSpan.FromTicks(Start.Ticks));

    public FakeTimeProvider Time { get; } = new(Start);

    /// <summary>Response for a path with its query.</summary>
    public async Task<(HttpResponse Response, string Body)> GetAsync(string target)
    {
        var pages = new StreamingPages(
            () => monitoring, options ?? new StreamingOptions(), new ServerIdentity("test", _start), new StreamingTraffic(), Time);
        var body = new MemoryStream();
        var (path, query) = target.Split('?', 2) is [var before, var after] ? (before, "?" + after) : (target, string.Empty);
        var context = new DefaultHttpContext { Request = { Path = path, QueryString = new QueryString(query) }, Response = { Body = body } };
        await pages.AnswerAsync(context);
        return (context.Response, Encoding.UTF8.GetString(body.ToArray()));
    }
}
