using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Offers the <see cref="Operations"/> to NATS clients, so that the client port is enough to operate a cluster. <c>/bayou/streams/purge</c> is
/// <c>$JS.API.BAYOU.streams.purge</c>; the payload is an action's JSON or a page's query. A long answer comes in parts, each of which names the next.
/// </summary>
public sealed class ClientRequests
{
    public const string Prefix = "$JS.API.BAYOU.";

    /// <summary>The header with the status that HTTP would give.</summary>
    public const string StatusHeader = "Bayou-Status";

    /// <summary>The header that says that more parts follow. Its value is the payload of a request to <see cref="Next"/>.</summary>
    public const string NextHeader = "Bayou-Next";

    public const string Next = "next";

    /// <summary>Answers that one user may have under way at this server. The administrators of an account count as one more user.</summary>
    private const int MaxAnswersOfUser = 16;

    private const int MaxAnswersOfAccount = 128;

    private readonly IPages _pages;
    private readonly AccountTable _accounts;
    private readonly ClientRights _rights;
    private readonly TimeProvider _time;

    private ClientRequests(IServiceProvider services, IPages pages)
    {
        _pages = pages;
        _accounts = services.GetRequiredService<AccountTable>();
        _rights = new ClientRights(_accounts, services.GetRequiredService<CurrentSettings>());
        _time = services.GetRequiredService<TimeProvider>();
    }

    /// <summary>Begins to take requests in every account of a server.</summary>
    public static void Serve(IServiceProvider services) => Serve(services, services.GetRequiredService<LocalPages>());

    /// <summary>Does the same in a gateway, which checks the rights of its clients and has a server do the rest.</summary>
    public static void Relay(IServiceProvider services) => Serve(services, ActivatorUtilities.CreateInstance<RemotePages>(services));

    private static void Serve(IServiceProvider services, IPages pages)
    {
        var requests = new ClientRequests(services, pages);

        // An account that is deleted and comes back may have the same router.
        var subscriptions = new Dictionary<Account, InternalSubscription>();
        requests._accounts.Serve(account => subscriptions.Add(account, requests.Subscribe(account)), account =>
        {
            subscriptions.Remove(account, out var subscription);
            account.Router.Unsubscribe(subscription!);
        });
        if (requests._accounts.System != requests._accounts.Global)
        {
            requests.Subscribe(requests._accounts.System);
        }
    }

    private InternalSubscription Subscribe(Account account) =>
        account.Router.Subscribe(Encoding.UTF8.GetBytes(Prefix + ">"), new Subscriber(this, account), scope: InterestScope.Unannounced);

    private sealed class Subscriber(ClientRequests owner, Account account) : IInternalSubscriber
    {
        private readonly InternalPublishers _publishers = new(account.Router);

        /// <summary>Answers whose next part has not been asked for yet, by their clients and ids.</summary>
        private readonly AwaitedReplies<(IPublisher Client, string Id), string> _waiting = new();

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
                var text = message.Payload.Length <= RequestText.MaxBytes
                    ? Encoding.UTF8.GetString(message.Payload)
                    : throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"The request is longer than {RequestText.MaxBytes} bytes.");
                if (page == Next)
                {
                    Continue(client, text, reply);
                }
                else
                {
                    Begin(client, page, text, reply);
                }
            }
            catch (RequestRefusedException refusal)
            {
                Send(reply, ClientAnswer.Whole(refusal.Answer));
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each request is started on arrival.
        }

        private void Begin(IPublisher client, string page, string text, string reply)
        {
            if (Operations.Find(page) is not { } operation)
            {
                Send(reply, ClientAnswer.Unknown);
                return;
            }

            var request = owner._rights.Admit(client, operation, text);
            var user = request.IsAdministrator ? null : client.User ?? "";
            lock (_answered)
            {
                _answered.Add(_answered.Count(other => other == user) < MaxAnswersOfUser && (user is null || _answered.Count < MaxAnswersOfAccount)
                    ? user
                    : throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "Too many requests are under way. Try again."));
            }

            _ = Task.Run(() => AnswerAsync(client, user, request, reply));
        }

        private void Continue(IPublisher client, string id, string reply)
        {
            if (!_waiting.Answer((client, id), reply))
            {
                throw new RequestRefusedException(StatusCodes.Status404NotFound, "The rest of the answer is gone: the connection broke, or paused too long.");
            }
        }

        private async Task AnswerAsync(IPublisher client, string? user, AdmittedRequest request, string reply)
        {
            try
            {
                await foreach (var part in owner._pages.AnswerAsync(request))
                {
                    if (part.IsLast)
                    {
                        Send(reply, part);
                    }
                    else if (await SendAndWaitAsync(client, reply, part) is { } next)
                    {
                        reply = next;
                    }
                    else
                    {
                        return;
                    }
                }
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
        private async Task<string?> SendAndWaitAsync(IPublisher client, string reply, AnswerPart part)
        {
            var id = Chance.NewGuid().ToString("N");
            var asked = _waiting.Expect((client, id));
            using (asked)
            {
                Send(reply, part, id);
                await ((Task)asked.Reply).WaitAsync(ClientAnswer.LongestPause, owner._time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            // Read after the entry is gone, so that a request which comes at the last moment is either served or refused.
            return asked.Reply.IsCanceled ? null : await asked.Reply;
        }

        private void Send(string reply, AnswerPart part, string? next = null) => _publishers.SendWithHeaders(
            reply,
            Encoding.ASCII.GetBytes($"NATS/1.0\r\n{StatusHeader}: {part.Status}\r\n{(next is null ? "" : $"{NextHeader}: {next}\r\n")}\r\n"),
            part.Bytes);
    }
}
