using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Passes the operator's requests and messages to the JetStream of an account, so that they meet the same rules and audit as a client's.</summary>
internal sealed class StreamAdministration(AccountTable accounts, StreamCatalog catalog, Func<string, JetStreamApi> find, TimeProvider time)
    : IStreamAdministration
{
    private TimeSpan Timeout => CallTimes.Of(time).RetryTime;

    public Task<byte[]> RequestAsync(string account, string subject, byte[] body, PublishGrant? grant = null) =>
        AskAsync(account, api => api.RequestAsync(subject, body, WriteRights.Of(grant)));

    public Task<byte[]> CheckAsync(string account, string subject, byte[] body, PublishGrant? grant = null) =>
        AskAsync(account, api => api.CheckAsync(subject, body, WriteRights.Of(grant)));

    public async Task<byte[]?> PublishAsync(string account, string subject, ReadOnlyMemory<byte> headers, ReadOnlyMemory<byte> payload)
    {
        var (router, replies, ack) = (accounts.GetOrAdd(account).Router, find(account).Replies, new Ack());
        var inbox = Encoding.ASCII.GetBytes($"_INBOX.{Chance.NewGuid():N}");
        var subscription = router.Subscribe(inbox, ack, scope: InterestScope.ThisServer);
        try
        {
            var publisher = replies.Rent();
            var target = Encoding.UTF8.GetBytes(subject);
            publisher.Publish(new PublishedMessage { Subject = target, ReplyTo = inbox, Headers = headers.Span, Payload = payload.Span });
            publisher.Flush();
            replies.Return(publisher);
            return await ack.Received.Task.WaitAsync(Timeout, time);
        }
        catch (TimeoutException)
        {
            return null;
        }
        finally
        {
            router.Unsubscribe(subscription);
        }
    }

    public IReadOnlyList<StreamHome> ListHomes()
    {
        if (catalog.SuperCluster is not { Directory.View: var view } cluster)
        {
            return [];
        }

        var conflicts = view.Conflicts.SelectMany(static conflict => new[] { (Entry: conflict.Older, conflict), (Entry: conflict.Younger, conflict) })
            .ToLookup(static one => (one.Entry.Key, one.Entry.Home), static one => one.conflict);
        return
        [
            .. view.Entries.Select(entry => new StreamHome
            {
                Name = entry.Key,
                Home = entry.Home,
                InReach = entry.Home == cluster.Name || cluster.Calls.Reaches(entry.Home),
                Subjects = entry.Subjects,
                MovingTo = catalog.Find(entry.Key) switch
                {
                    { Phase: StreamPhase.Arriving } => cluster.Name,
                    { Phase: StreamPhase.Leaving or StreamPhase.Held, Move: { } move } => move.Cluster,
                    _ => null,
                },
                Conflict = conflicts[(entry.Key, entry.Home)].FirstOrDefault()?.ToString(),
            }),
        ];
    }

    private Task<byte[]> AskAsync(string account, Func<JetStreamApi, Task<byte[]>> ask) => accounts.Find(account) is null
        ? Task.FromResult(ApiAnswer.Refuse(ApiOperation.AccountInfo, ApiErrors.NotEnabledForAccount))
        : ask(find(account));

    /// <summary>Takes the stream's ack, and not the reply of a subscriber to the same subject.</summary>
    private sealed class Ack : IInternalSubscriber
    {
        public TaskCompletionSource<byte[]> Received { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnMessage(in PublishedMessage message)
        {
            if (message.Publisher is null)
            {
                Received.TrySetResult(message.Payload.ToArray());
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: the ack is taken on arrival.
        }
    }
}
