using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records.Retries;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Callouts;

/// <summary>
/// Asks auth callout services whether clients may log in. Each service is asked in its own account, and may be connected to any server of the cluster. No
/// thread blocks on an answer, and there are never more open requests than connections. Writing a request shares the turns of the password checks; reading an
/// answer does not, so answers never queue behind other clients' requests.
/// </summary>
internal sealed class CalloutClient(
    AccountTable accounts, CalloutMessages messages, PasswordChecks turns, CurrentSettings settings, TimeProvider time) : ICalloutClient, IInternalSubscriber
{
    /// <summary>How often to retry while no service is subscribed. After a server restart, the service reconnects together with all other clients.</summary>
    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How often to check, while waiting for the answer, whether the client has closed or timed out.</summary>
    private static readonly TimeSpan WaitInterval = TimeSpan.FromSeconds(1);

    private readonly string _inbox = $"{CalloutOptions.Inboxes}{ServerIdentity.NewName()}.";
    private readonly AwaitedReplies<string, byte[]> _awaited = new();
    private readonly ConditionalWeakTable<Account, Lazy<InternalPublishers>> _accounts = [];

    public async Task<CalloutAnswer> AskAsync(CalloutQuestion question, ILoginConnection client)
    {
        var replyTo = _inbox + ServerIdentity.NewName();
        using var awaited = _awaited.Expect(replyTo);
        try
        {
            var (begun, isHeard) = (time.GetTimestamp(), false);
            var user = ServerIdentity.NewPublicKey(PrefixByte.User);
            var request = await turns.TakeTurnAsync(
                () => client.IsClosed || time.GetElapsedTime(begun) > settings.Options.AuthTimeout ? [] : messages.Write(question, client, user));
            while (!awaited.Reply.IsCompleted)
            {
                var left = settings.Options.AuthTimeout - time.GetElapsedTime(begun);
                if (left <= TimeSpan.Zero || client.IsClosed)
                {
                    return new CalloutAnswer(question, User: null, isHeard ? "there was no answer in time" : $"nobody listens on {CalloutOptions.Subject}");
                }

                isHeard = isHeard || Send(question, replyTo, request);
                var interval = isHeard ? WaitInterval : SearchInterval;
                Task next = awaited.Reply.WaitAsync(left < interval ? left : interval, time);
                await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return messages.Read(question, user, await awaited.Reply);
        }
        catch (NKeysException exception)
        {
            return new CalloutAnswer(question, User: null, $"the encryption failed: {exception.Message}");
        }
    }

    public void OnMessage(in PublishedMessage message) => _awaited.Answer(Encoding.UTF8.GetString(message.Subject), message.Payload.ToArray());

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already handed each reply to the waiting caller.
    }

    /// <summary>Sends a request; false if no subscriber received it.</summary>
    private bool Send(CalloutQuestion question, string replyTo, byte[] request)
    {
        var replies = _accounts.GetOrAdd(accounts.GetOrAdd(question.Account), static (account, self) => new(() => self.Listen(account.Router)), this).Value;
        var publisher = replies.Rent();
        var outcome = publisher.Publish(new PublishedMessage
        {
            Subject = Encoding.ASCII.GetBytes(CalloutOptions.Subject),
            ReplyTo = Encoding.ASCII.GetBytes(replyTo),
            Headers = messages.HeadersOf(question),
            Payload = request,
        });
        publisher.Flush();
        replies.Return(publisher);
        return outcome.ReceiverCount > 0;
    }

    private InternalPublishers Listen(SubjectRouter router)
    {
        router.Subscribe(Encoding.ASCII.GetBytes(_inbox + "*"), this, scope: InterestScope.Cluster);
        return new InternalPublishers(router);
    }
}
