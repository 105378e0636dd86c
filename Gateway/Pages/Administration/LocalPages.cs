using System.Collections.Concurrent;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Runs the endpoints of this server for its own NATS clients, and for those of gateways.</summary>
internal sealed partial class LocalPages(IServiceProvider services, TimeProvider time, ILogger<ClientRequests> logger) : IPages, IPageService
{
    /// <summary>Shorter than a gateway waits for a grain.</summary>
    private static readonly TimeSpan LongestCall = TimeSpan.FromSeconds(5);

    /// <summary>The answers that wait for their gateways, which limit their number. The call that works on one has taken it out.</summary>
    private readonly ConcurrentDictionary<Guid, Relayed> _waiting = new();

    private Lazy<Dictionary<string, RouteEndpoint>> _endpoints = new([]);

    /// <summary>The name by which clients ask for the endpoint with this path.</summary>
    public static string NameOf(string path) => path["/bayou/".Length..].Replace('/', '.');

    /// <summary>Takes the endpoints that <see cref="AdministrationEndpoints"/> has mapped.</summary>
    public void Use(IEndpointRouteBuilder routes) => _endpoints = new(() => routes.DataSources.SelectMany(static source => source.Endpoints)
        .OfType<RouteEndpoint>().Where(static endpoint => endpoint.Metadata.GetMetadata<EndpointContent>() is not null)
        .ToDictionary(static endpoint => NameOf(endpoint.RoutePattern.RawText!), StringComparer.Ordinal));

    public EndpointKind? KindOf(string page) => _endpoints.Value.GetValueOrDefault(page)?.Metadata.GetRequiredMetadata<EndpointContent>().Kind;

    public async IAsyncEnumerable<AnswerPart> AnswerAsync(ClientRequest request)
    {
        if (!_endpoints.Value.TryGetValue(request.Page, out var endpoint))
        {
            yield return ClientAnswer.Unknown;
            yield break;
        }

        await using var answer = new ClientAnswer(endpoint, request, services);
        AnswerPart part;
        do
        {
            try
            {
                part = await answer.ReadAsync();
            }
            catch (Exception exception)
            {
                LogFailed(exception, endpoint.RoutePattern.RawText!);
                part = ClientAnswer.Failure(StatusCodes.Status500InternalServerError, "The request failed. The server's log says why.");
            }

            yield return part;
        }
        while (!part.IsLast);
    }

    public async Task<AnswerPart?> ReadAsync(Guid answer, ClientRequest? request)
    {
        if (!_waiting.TryRemove(answer, out var relayed) && request is null)
        {
            return ClientAnswer.BrokenOff;
        }

        relayed ??= new Relayed(AnswerAsync(request!).GetAsyncEnumerator());
        await (relayed.Deadline?.DisposeAsync() ?? ValueTask.CompletedTask);

        // Pages may be slow, and would take turns on the scheduler of the grain that calls.
        relayed.Reading ??= Task.Run(() => relayed.Parts.MoveNextAsync().AsTask());
        await relayed.Reading.WaitAsync(LongestCall, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        AnswerPart? part = null;
        if (relayed.Reading.IsCompleted)
        {
            await relayed.Reading;
            (part, relayed.Reading) = (relayed.Parts.Current, null);
        }

        if (part is { IsLast: true })
        {
            await relayed.EndAsync();
            return part;
        }

        relayed.Deadline = time.CreateTimer(_ => Expire(answer), state: null, ClientAnswer.LongestPause + LongestCall, Timeout.InfiniteTimeSpan);
        _waiting[answer] = relayed;
        return part;
    }

    private void Expire(Guid answer)
    {
        if (_waiting.TryRemove(answer, out var relayed))
        {
            _ = relayed.EndAsync();
        }
    }

    [LoggerMessage(3501, LogLevel.Error, "The request to {Page} failed")]
    private partial void LogFailed(Exception exception, string page);

    private sealed class Relayed(IAsyncEnumerator<AnswerPart> parts)
    {
        public IAsyncEnumerator<AnswerPart> Parts => parts;

        /// <summary>The wait for the next part, which may outlast a call; null between two parts.</summary>
        public Task? Reading { get; set; }

        public ITimer? Deadline { get; set; }

        public async Task EndAsync()
        {
            await (Reading ?? Task.CompletedTask);
            await parts.DisposeAsync();
        }
    }
}
