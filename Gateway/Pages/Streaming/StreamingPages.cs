using System.Collections.Frozen;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Calls;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>Finds the page that a request under <c>/streaming</c> is for, and answers it.</summary>
internal sealed class StreamingPages
{
    private readonly FrozenDictionary<string, Func<HttpContext, Task>> _pages;

    public StreamingPages(
        Func<IMonitoringGrain> monitoring,
        StreamingOptions options,
        ServerIdentity identity,
        StreamingTraffic traffic,
        TimeProvider time,
        Func<FileDescriptors?>? measureFiles = null)
    {
        var head = new PageHead(options, identity, time);
        var server = new ServerPage(monitoring, traffic, head, measureFiles ?? FileDescriptors.Measure);
        var store = new StorePage(monitoring, options, head);
        var clients = new ClientsPage(monitoring, head);
        var channels = new ChannelsPage(monitoring, head);
        _pages = new Dictionary<string, Func<HttpContext, Task>>(StringComparer.Ordinal)
        {
            ["/streaming"] = static context => StreamingAnswer.HtmlAsync(context, IndexPage.Html),
            ["/streaming/serverz"] = server.AnswerAsync,
            ["/streaming/storez"] = store.AnswerAsync,
            ["/streaming/clientsz"] = clients.AnswerAsync,
            ["/streaming/channelsz"] = channels.AnswerAsync,
            ["/streaming/isFTActive"] = context => AnswerFaultToleranceAsync(context, isActive: options.FaultToleranceGroup.Length > 0),
        }.ToFrozenDictionary(StringComparer.Ordinal);
    }

    public async Task AnswerAsync(HttpContext context)
    {
        if (!_pages.TryGetValue(context.Request.Path.Value ?? string.Empty, out var answer))
        {
            await StreamingAnswer.NotFoundAsync(context, "404 page not found");
            return;
        }

        try
        {
            await answer(context);
        }
        catch (Exception exception) when (exception.IsFailedCall() && !context.Response.HasStarted)
        {
            // The silo is starting or stopping.
            await StreamingAnswer.ErrorAsync(context, StatusCodes.Status503ServiceUnavailable, "Streaming is not available");
        }
    }

    /// <summary>Answers 200 for the active server of a fault tolerance group, else 204. A server outside such a group is never active.</summary>
    internal static Task AnswerFaultToleranceAsync(HttpContext context, bool isActive)
    {
        context.Response.StatusCode = isActive ? StatusCodes.Status200OK : StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }
}
