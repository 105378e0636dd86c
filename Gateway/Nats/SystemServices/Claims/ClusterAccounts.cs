using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;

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
    private readonly ConcurrentDictionary<string, Question> _questions = new(StringComparer.Ordinal);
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
        var question = new Question(ServerCount);
        var replyTo = _inbox + Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture);
        _questions[replyTo] = question;
        try
        {
            _replies.Send(Encoding.UTF8.GetBytes($"$SYS.REQ.ACCOUNT.{account}.CLAIMS.LOOKUP"), Encoding.UTF8.GetBytes(replyTo), payload: []);
            return await question.Answer.WaitAsync(TimerRange.Fit(_store.Options.LookupTimeout), _time)
                ?? throw new IOException("no server of the cluster knows it");
        }
        catch (TimeoutException e)
        {
            throw new IOException("no server of the cluster answered in time", e);
        }
        finally
        {
            _questions.TryRemove(replyTo, out _);
        }
    }

    public void OnMessage(in PublishedMessage message)
    {
        if (_questions.TryGetValue(Encoding.UTF8.GetString(message.Subject), out var question))
        {
            question.Take(Encoding.UTF8.GetString(message.Payload));
        }
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: OnMessage has already handed each reply to the waiting lookup.
    }

    /// <summary>A lookup sent to several servers. The first JWT wins; the result is null once every server has answered that it has none.</summary>
    private sealed class Question(int serverCount)
    {
        private readonly TaskCompletionSource<string?> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _left = serverCount;

        public Task<string?> Answer => _answer.Task;

        public void Take(string jwt)
        {
            if (jwt.Length > 0 || Interlocked.Decrement(ref _left) == 0)
            {
                _answer.TrySetResult(jwt.Length > 0 ? jwt : null);
            }
        }
    }
}
