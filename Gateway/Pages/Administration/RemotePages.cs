using System.Runtime.CompilerServices;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Has a server run the operations for the clients of a gateway, which has no store of its own.</summary>
internal sealed partial class RemotePages(
    IGrainFactory grains, StanGateway gateway, ServerIdentity identity, TimeProvider time, ILogger<ClientRequests> logger) : IPages
{
    public async IAsyncEnumerable<AnswerPart> AnswerAsync(AdmittedRequest request)
    {
        var (id, operation) = (new StrongBox<Guid>(Chance.NewGuid()), request.Operation);
        var relayed = new ClientRequest(operation.Subject, request.Caller(), request.IsAdministrator, RequestText.Write(request.Request));
        for (var first = relayed; ; first = null)
        {
            if (await ReadAsync(id, operation.Kind, first) is { } part)
            {
                yield return part;
                if (part.IsLast)
                {
                    yield break;
                }
            }
        }
    }

    private async Task<AnswerPart?> ReadAsync(StrongBox<Guid> id, OperationKind kind, ClientRequest? first)
    {
        if (!gateway.HasServed)
        {
            return ClientAnswer.Failure(StatusCodes.Status503ServiceUnavailable, "This gateway has reached no server yet.");
        }

        try
        {
            // Only reads are retried: an action may have run although its answer was lost. A retry takes a new id, or it would get the second part.
            var grain = grains.GetGrain<IPageGrain>(identity.Id);
            return first is not null && kind != OperationKind.Action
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
