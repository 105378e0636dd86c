using System.Collections.Concurrent;
using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Runs the operations of this server for its own NATS clients, and for those of gateways.</summary>
internal sealed partial class LocalPages(AdministrationResponder responder, TimeProvider time, ILogger<ClientRequests> logger) : IPages, IPageService
{
    /// <summary>The answers that wait for their gateways, which limit their number. An answer is removed while a call reads from it.</summary>
    private readonly ConcurrentDictionary<Guid, Relayed> _waiting = new();

    /// <summary>Shorter than a gateway waits for a grain.</summary>
    private TimeSpan LongestCall => CallTimes.Of(time).Timeout / 2;

    public async IAsyncEnumerable<AnswerPart> AnswerAsync(AdmittedRequest request)
    {
        await using var answer = new ClientAnswer(responder.AnswerAsync(request));
        AnswerPart part;
        do
        {
            try
            {
                part = await answer.ReadAsync();
            }
            catch (Exception exception)
            {
                LogFailed(exception, request.Operation.Path);
                part = ClientAnswer.Failure(StatusCodes.Status500InternalServerError, "The request failed. The server's log says why.");
            }

            yield return part;
        }
        while (!part.IsLast);
    }

    public async Task<AnswerPart?> ReadAsync(Guid answer, ClientRequest? request)
    {
        if (_waiting.TryRemove(answer, out var relayed))
        {
            await relayed.Deadline!.DisposeAsync();
        }
        else if (request is null)
        {
            return ClientAnswer.BrokenOff;
        }
        else
        {
            relayed = new Relayed(AnswerRelayedAsync(request).GetAsyncEnumerator());
        }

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

    /// <summary>The gateway has checked the user's rights. It may be of another version, so the operation or its request may be unknown here.</summary>
    private IAsyncEnumerable<AnswerPart> AnswerRelayedAsync(ClientRequest relayed)
    {
        if (Operations.Find(relayed.Page) is not { } operation)
        {
            return new[] { ClientAnswer.Unknown }.ToAsyncEnumerable();
        }

        try
        {
            return AnswerAsync(new AdmittedRequest(operation, RequestText.Read(operation, relayed.Text), () => relayed.Caller, relayed.IsAdministrator));
        }
        catch (RequestRefusedException refusal)
        {
            return new[] { ClientAnswer.Whole(refusal.Answer) }.ToAsyncEnumerable();
        }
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
            if (Reading is not null)
            {
                await Reading;
            }

            await parts.DisposeAsync();
        }
    }
}
