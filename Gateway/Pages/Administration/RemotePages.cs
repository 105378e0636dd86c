using System.Runtime.CompilerServices;
using System.Text.Json;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Records;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Has a server run the pages and actions for the clients of a gateway, which has no endpoints of its own.</summary>
internal sealed partial class RemotePages(
    IGrainFactory grains, StanGateway gateway, ServerIdentity identity, TimeProvider time, ILogger<ClientRequests> logger) : IPages
{
    private static readonly Lazy<Dictionary<string, EndpointKind>> Kinds = new(ReadKinds);

    /// <summary>The kinds of the endpoints, from their description, which is printed from the code.</summary>
    public static Dictionary<string, EndpointKind> ReadKinds()
    {
        using var description = AdministrationEndpoints.OpenApi();
        using var document = JsonDocument.Parse(description);
        return document.RootElement.GetProperty("paths").EnumerateObject().ToDictionary(
            static path => LocalPages.NameOf(path.Name),
            static path => path.Value.TryGetProperty("post", out var post)
                ? post.TryGetProperty("requestBody", out _) ? EndpointKind.Action : EndpointKind.File
                : path.Value.GetProperty("get").TryGetProperty("security", out _) ? EndpointKind.Contents : EndpointKind.Page,
            StringComparer.Ordinal);
    }

    public EndpointKind? KindOf(string page) => Kinds.Value.TryGetValue(page, out var kind) ? kind : null;

    public async IAsyncEnumerable<AnswerPart> AnswerAsync(ClientRequest request)
    {
        var id = new StrongBox<Guid>(Chance.NewGuid());
        for (var first = request; ; first = null)
        {
            if (await ReadAsync(id, first) is { } part)
            {
                yield return part;
                if (part.IsLast)
                {
                    yield break;
                }
            }
        }
    }

    private async Task<AnswerPart?> ReadAsync(StrongBox<Guid> id, ClientRequest? first)
    {
        if (!gateway.HasServed)
        {
            return ClientAnswer.Failure(StatusCodes.Status503ServiceUnavailable, "This gateway has reached no server yet.");
        }

        try
        {
            // An action may be done although its answer is lost, so only reading begins again. It takes a new id, or it would go on with the second part.
            var grain = grains.GetGrain<IPageGrain>(identity.Id);
            return first is not null && KindOf(first.Page) != EndpointKind.Action
                ? await LeaderCalls.RetryAsync(time, () => grain.ReadAsync(id.Value = Chance.NewGuid(), first))
                : await grain.ReadAsync(id.Value, first);
        }
        catch (Exception exception)
        {
            // Servers of an earlier version do not know the grain, and Orleans has no exception of its own for that.
            LogNotAnswered(exception);
            return ClientAnswer.Failure(
                StatusCodes.Status503ServiceUnavailable, "The result is unknown: the servers behind this gateway do not answer, or are of an older version.");
        }
    }

    [LoggerMessage(3503, LogLevel.Debug, "No server has answered the request of an administrator")]
    private partial void LogNotAnswered(Exception exception);
}
