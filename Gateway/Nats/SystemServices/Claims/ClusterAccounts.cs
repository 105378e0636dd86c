using System.Globalization;
using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>Looks up accounts on the other servers of the cluster and super-cluster, as nats-server does. Only those with a full directory answer.</summary>
internal sealed class ClusterAccounts : IAccountLookup, IInternalSubscriber
{
    private readonly RouteMesh? _mesh;
    private readonly SuperClusterMesh? _clusters;
    private readonly AccountStore _store;
    private readonly TimeProvider _time;
    private readonly InternalPublishers _replies;
    private readonly string _inbox = $"_INBOX.{ServerIdentity.NewName()}.";
    private readonly AwaitedReplies<string, string> _questions = new();
    private long _count;

    public ClusterAccounts(RouteMesh? mesh, SuperClusterMesh? clusters, SubjectRouter router, AccountStore store, TimeProvider time)
    {
        (_mesh, _clusters, _store, _time, _replies) = (mesh, clusters, store, time, new InternalPublishers(router));
        router.Subscribe(Encoding.UTF8.GetBytes(_inbox + "*"), this, scope: InterestScope.Cluster);
    }

    public bool IsOpen => ServerCount > 0;

    /// <summary>The servers that may answer. Those of other clusters are not known, so with them only the timeout says that none has the account.</summary>
    private int ServerCount => _clusters?.Clusters is [{ IsInReach: true }, ..] ? int.MaxValue : _mesh?.Routes.Length ?? 0;

    public async Task<string> FindAsync(string account)
    {
        var left = ServerCount;
        var replyTo = _inbox + Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture);

        // The first JWT wins. Empty replies end the wait once every server has sent one.
        using var question = _questions.Expect(replyTo, isFinal: jwt => jwt.Length > 0 || Interlocked.Decrement(ref left) == 0);
        try
        {
            _replies.Send(Encoding.UTF8.GetBytes($"$SYS.REQ.ACCOUNT.{account}.CLAIMS.LOOKUP"), Encoding.UTF8.GetBytes(replyTo), payload: []);
            return await question.Reply.WaitAsync(TimerRange.Fit(_store.Options.LookupTimeout), _time) is { Length: > 0 } found
                ? found
                : throw new IOException("no server of the cluster knows it");
        }
        catch (TimeoutException e)
        {
            throw new IOException("no server of the cluster answered in time", e);
        }
    }

    public void OnMessage(in PublishedMessage message) => _questions.Answer(Encoding.UTF8.GetString(message.Subject), Encoding.UTF8.GetString(message.Payload));

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already handed each reply to the waiting lookup.
    }
}
