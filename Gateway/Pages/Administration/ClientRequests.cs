using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Offers the pages and actions under <c>/bayou</c> to NATS clients, so that the client port is enough to operate a cluster. <c>/bayou/streams/purge</c> is
/// <c>$JS.API.BAYOU.streams.purge</c>; the payload is an action's JSON or a page's query. A long answer comes in parts, each of which names the next.
/// </summary>
public sealed partial class ClientRequests
{
    public const string Prefix = "$JS.API.BAYOU.";

    /// <summary>The header with the status that HTTP would give.</summary>
    public const string StatusHeader = "Bayou-Status";

    /// <summary>The header of an answer that goes on. Its value is the payload of a request to <see cref="Next"/>.</summary>
    public const string NextHeader = "Bayou-Next";

    public const string Next = "next";

    /// <summary>Answers that one user may have under way at this server. The administrators of an account count as one more user.</summary>
    private const int MaxAnswersOfUser = 16;

    private const int MaxAnswersOfAccount = 128;

    private readonly IServiceProvider _services;
    private readonly AccountTable _accounts;
    private readonly ClientRights _rights;
    private readonly ILogger<ClientRequests> _logger;
    private readonly Lazy<Dictionary<string, RouteEndpoint>> _endpoints;

    private ClientRequests(IEndpointRouteBuilder routes)
    {
        _services = routes.ServiceProvider;
        _accounts = _services.GetRequiredService<AccountTable>();
        _rights = new ClientRights(_accounts, _services.GetRequiredService<CurrentSettings>());
        _logger = _services.GetRequiredService<ILogger<ClientRequests>>();
        _endpoints = new(() => routes.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>()
            .Where(static endpoint => endpoint.Metadata.GetMetadata<EndpointContent>() is not null)
            .ToDictionary(static endpoint => endpoint.RoutePattern.RawText!["/bayou/".Length..].Replace('/', '.'), StringComparer.Ordinal));
    }

    /// <summary>Begins to take requests in every account, for the endpoints that <see cref="AdministrationEndpoints"/> has mapped.</summary>
    public static void Serve(IEndpointRouteBuilder routes)
    {
        var requests = new ClientRequests(routes);

        // A subscription ends with its account's router.
        requests._accounts.Serve(requests.Subscribe, static _ => { });
        if (requests._accounts.System != requests._accounts.Global)
        {
            requests.Subscribe(requests._accounts.System);
        }
    }

    private void Subscribe(Account account) =>
        account.Router.Subscribe(Encoding.UTF8.GetBytes(Prefix + ">"), new Subscriber(this, account), scope: InterestScope.Unannounced);

    [LoggerMessage(3501, LogLevel.Error, "The request to {Page} failed")]
    private partial void LogFailed(Exception exception, string page);

    private sealed class Subscriber(ClientRequests owner, Account account) : IInternalSubscriber
    {
        private readonly InternalPublishers _publishers = new(account.Router);

        /// <summary>Answers whose next part has not been asked for yet, by their ids.</summary>
        private readonly ConcurrentDictionary<string, (IPublisher Client, TaskCompletionSource<string> Asked)> _waiting = new(StringComparer.Ordinal);

        /// <summary>The user of each answer under way; null for an administrator. Guarded by its own lock.</summary>
        private readonly List<string?> _answered = [];

        public void OnMessage(in PublishedMessage message)
        {
            // What comes through an import or from a leaf has the rights of another account, which are unknown here.
            if (message.ReplyTo.IsEmpty || message.Publisher is not { Kind: ConnectionKind.Client, Details: { } details } client
                || details.Account != account.Name)
            {
                return;
            }

            var (page, reply) = (Encoding.UTF8.GetString(message.Subject[Prefix.Length..]), Encoding.UTF8.GetString(message.ReplyTo));
            try
            {
                var text = message.Payload.Length <= AdministrationResponder.MaxRequestBytes
                    ? Encoding.UTF8.GetString(message.Payload)
                    : throw new ClientRefusedException(
                        StatusCodes.Status400BadRequest, $"The request is longer than {AdministrationResponder.MaxRequestBytes} bytes.");
                if (page == Next)
                {
                    Continue(client, text, reply);
                }
                else
                {
                    Begin(client, page, text, reply);
                }
            }
            catch (ClientRefusedException refusal)
            {
                Refuse(reply, refusal.StatusCode, refusal.Message);
            }
            catch (InvalidOperationException)
            {
                // JSON can hold half of a surrogate pair, which no string is made of.
                Refuse(reply, StatusCodes.Status400BadRequest, "The body is no JSON object of the allowed properties.");
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each request is started on arrival.
        }

        private void Begin(IPublisher client, string page, string text, string reply)
        {
            var endpoint = owner._endpoints.Value.GetValueOrDefault(page)
                ?? throw new ClientRefusedException(StatusCodes.Status404NotFound, "This server has no such page or action. It may be an older version.");
            var request = owner._rights.Admit(client, page, endpoint.Metadata.GetRequiredMetadata<EndpointContent>().Kind, text);
            var user = request.IsAdministrator ? null : client.User ?? "";
            lock (_answered)
            {
                _answered.Add(_answered.Count(other => other == user) < MaxAnswersOfUser && (user is null || _answered.Count < MaxAnswersOfAccount)
                    ? user
                    : throw new ClientRefusedException(StatusCodes.Status503ServiceUnavailable, "Too many requests are under way. Try again."));
            }

            _ = Task.Run(() => AnswerAsync(client, user, endpoint, request, reply));
        }

        private void Continue(IPublisher client, string id, string reply)
        {
            if (!_waiting.TryGetValue(id, out var answer) || answer.Client != client || !answer.Asked.TrySetResult(reply))
            {
                throw new ClientRefusedException(StatusCodes.Status404NotFound, "The rest of the answer is gone: the connection broke, or paused too long.");
            }
        }

        private async Task AnswerAsync(IPublisher client, string? user, RouteEndpoint endpoint, ClientRequest request, string reply)
        {
            try
            {
                await using var answer = new ClientAnswer(endpoint, request, owner._services);
                while (await answer.ReadAsync() is var (part, isLast) && !answer.IsBroken)
                {
                    if (isLast)
                    {
                        Send(reply, answer.StatusCode, next: null, part);
                        return;
                    }

                    if (await SendAndWaitAsync(client, reply, answer.StatusCode, part) is not { } next)
                    {
                        return;
                    }

                    reply = next;
                }

                Refuse(reply, StatusCodes.Status503ServiceUnavailable, "The answer broke off, since a part of the cluster does not answer.");
            }
            catch (Exception exception)
            {
                owner.LogFailed(exception, endpoint.RoutePattern.RawText!);
                Refuse(reply, StatusCodes.Status500InternalServerError, "The request failed. The server's log says why.");
            }
            finally
            {
                lock (_answered)
                {
                    _answered.Remove(user);
                }
            }
        }

        /// <summary>Sends a part, and returns where the next one goes; null if the client does not ask for it.</summary>
        private async Task<string?> SendAndWaitAsync(IPublisher client, string reply, int status, byte[] part)
        {
            var (id, asked) = (Guid.NewGuid().ToString("N"), new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously));
            _waiting[id] = (client, asked);
            Send(reply, status, id, part);
            await ((Task)asked.Task).WaitAsync(ClientAnswer.LongestPause, owner._services.GetRequiredService<TimeProvider>())
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _waiting.TryRemove(id, out _);
            return asked.TrySetCanceled() ? null : await asked.Task;
        }

        private void Refuse(string reply, int status, string reason) =>
            Send(reply, status, next: null, AdministrationResponder.Serialize(ActionReport.Failed(reason, [])));

        private void Send(string reply, int status, string? next, byte[] payload) => _publishers.SendWithHeaders(
            reply, Encoding.ASCII.GetBytes($"NATS/1.0\r\n{StatusHeader}: {status}\r\n{(next is null ? "" : $"{NextHeader}: {next}\r\n")}\r\n"), payload);
    }
}
