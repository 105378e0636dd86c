using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>
/// In a super-cluster: finds the cluster that answers a request. Requests with a JSON answer are calls to that cluster, so that a timeout becomes an error.
/// Pulls, acks and direct gets are forwarded as messages, and answered straight to the client.
/// </summary>
internal sealed partial class JetStreamApi
{
    public const string ForwardVerb = "JS_API";

    /// <summary>Less than the five seconds that clients wait for an answer.</summary>
    public static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(4.5);

    /// <summary>The receivers of what other clusters send, by the number of clusters that it has passed.</summary>
    private readonly (Requests Requests, Acks Acks, Transfers Transfers)[] _arrivals = [];

    /// <summary>Null without a super-cluster.</summary>
    public MergedLists? Lists { get; }

    private SuperCluster? SuperCluster => Streams.Account.SuperCluster;

    /// <summary>Answers a request that a client has made in another cluster.</summary>
    public async Task<byte[]> AnswerAsync(ForwardedRequest request)
    {
        var early = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        var call = new ApiCall(request.Subject, request.Body, () => request.Client)
        {
            Hops = request.Hops,
            IsAudited = request.IsAudited,
            Rights = request.Rights,
            TimeLeft = ForwardTimeout,
        };
        var handled = HandleAsync(call with { Answer = answer => early.TrySetResult(answer) }, replyTo: "");
        await Task.WhenAny(early.Task, handled);
        return early.Task.IsCompleted ? await early.Task : (await handled)?.Body ?? [];
    }

    /// <summary>The receiver of a pull, an ack, a direct get or a message of a backup from another cluster; null for any other subject.</summary>
    public IInternalSubscriber? FindReceiver(ReadOnlySpan<byte> subject, int hops) =>
        subject.StartsWith("$JS.ACK."u8) ? _arrivals[hops].Acks
        : subject.StartsWith("$JS.API."u8) ? _arrivals[hops].Requests
        : subject.StartsWith("$JS.SNAPSHOT."u8) ? _arrivals[hops].Transfers
        : null;

    /// <summary>Whether a cluster has refused a new stream for lack of suitable servers.</summary>
    private static bool LacksServers(ApiReply? answer) => LacksServers(ErrorCodeOf(answer));

    private static bool LacksServers(int? code) => code == ApiErrors.ClusterNoPeers.ErrorCode || code == ApiErrors.StreamReplicasNotSupported.ErrorCode;

    private static int ErrorCodeOf(ApiReply? answer) => ErrorIn(answer)?.ErrorCode ?? 0;

    private static ApiError? ErrorIn(ApiReply? answer) =>
        answer is { Headers.IsEmpty: true, Body: var body } && ApiAnswer.IsRefusal(body) && ApiJson.TryRead<RemotePubAck>(body, out var refusal)
            ? refusal.Error
            : null;

    /// <summary>
    /// Takes requests and acks from clusters that have another JetStream, or none. Each goes to one of this domain's clusters. The fence of a connection lets
    /// requests without a domain pass only from a cluster that has no JetStream.
    /// </summary>
    private void OfferToOtherClusters(StreamingService service)
    {
        const InterestScope Scope = InterestScope.NearestOfDomain;

        // A nats-server repeats the requests of all accounts in the system account, where they must not get a second answer.
        foreach (var prefix in Prefixes.Skip(_isOfSystem ? 1 : 0))
        {
            service.Offer(prefix + ">", new Requests(this, prefix.Length), RequestsUnder(prefix), Scope, _router);
        }

        service.Keep($"$JS.ACK.{_domain ?? "_"}.>", new Acks(this), scope: Scope, router: _router);
        foreach (var prefix in Prefixes[1..])
        {
            foreach (var subjects in DomainSubjects.Buckets)
            {
                service.Keep(_router, _router.Alias(prefix + subjects, Encoding.UTF8.GetByteCount(prefix), Scope));
            }
        }
    }

    private string? FindHome(string stream) => Streams.Account.FindHome(stream);

    private bool IsUnknown(string stream) => FindHome(stream) is null && Streams.Account.FindInCatalog(stream) is null;

    private bool TrySend(string home, in PublishedMessage message, int hops) =>
        hops < HomeAddress.MaxHops && SuperCluster!.Calls.TrySend(home, Replies, message, HomeAddress.OfRequest(hops + 1));

    private async Task<ApiReply?> RouteAsync(SuperCluster cluster, ApiSubject request, ApiCall call, string replyTo)
    {
        if (!cluster.Introduced.IsCompleted && IsUnknown(request.Stream))
        {
            await cluster.Introduced;
        }

        // Stream info is answered even during a stalled handover, since it shows the reason.
        var isInfo = request.Operation == ApiOperation.StreamInfo;
        if (await Streams.Account.WaitForHandoverAsync(request.Stream, isInfo ? HandoverQueue.Limit / 4 : HandoverQueue.Limit) is { } move && !isInfo)
        {
            return Unavailable(call, request.Operation, ApiErrors.StreamHeld(move.Cluster));
        }

        try
        {
            await Streams.Account.LookForViewAsync(request.Stream, isExact: request.Operation is not (ApiOperation.ConsumerMsgNext or ApiOperation.DirectGet));
            switch (request.Operation)
            {
                case ApiOperation.ConsumerMsgNext:
                    return FindHome(request.Stream) is { } home ? Send(home, call, replyTo) : await HandleHereAsync(request, call, replyTo);
                case ApiOperation.DirectGet:
                    return FindHome(request.Stream) is not { } origin || await _gets.HasStreamAsync(request.Stream)
                        ? await HandleHereAsync(request, call, replyTo)
                        : Send(call.Hops > 0 ? origin : FindNearestCopy(cluster, request.Stream, origin), call, replyTo);
                case ApiOperation.StreamNames or ApiOperation.StreamList when replyTo.Length > 0 && Check(call, request.Operation) is null:
                    var page = ApiJson.Read<PageRequest>(call.Body);
                    var list = request.Operation == ApiOperation.StreamNames ? Lists!.ListNamesAsync(page) : Lists!.ListAsync(page);
                    return Conclude(call, ApiAnswer.Write(request.Operation, await list));
                case ApiOperation.StreamCreate or ApiOperation.StreamRestore
                    when call.Hops == 0 && FindHome(request.Stream) is null && Check(call, request.Operation) is null:
                    return await PlaceAsync(cluster, request, call, replyTo);
                case ApiOperation.StreamInfo when call.Hops == 0:
                    return new ApiReply(default, Lists!.AddAlternates(request.Stream, (await AskHomeAsync(cluster, request, call, replyTo))!.Value.Body));
                default:
                    return await AskHomeAsync(cluster, request, call, replyTo);
            }
        }
        catch (Exception exception)
        {
            return Fail(call, request.Operation, exception);
        }
    }

    /// <summary>
    /// Builds a status that clients read as "no responders". They would mistake a JSON error for a message, or for the confirmation of an ack.
    /// </summary>
    private static ApiReply OutOfReach(string cluster) => ApiReply.Status($"503 Cluster {cluster} Is Out Of Reach");

    /// <summary>Sends a pull or a direct get.</summary>
    private ApiReply? Send(string cluster, ApiCall call, string replyTo)
    {
        var request = new PublishedMessage { Subject = Encoding.UTF8.GetBytes(call.Subject), ReplyTo = Encoding.UTF8.GetBytes(replyTo), Payload = call.Body };
        return TrySend(cluster, request, call.Hops) ? null : OutOfReach(cluster);
    }

    /// <summary>The nearest other cluster that has a stream or a mirror that may answer for it. If that mirror is behind, it passes the read on.</summary>
    private string FindNearestCopy(SuperCluster cluster, string stream, string home) =>
        cluster.Directory.View.FindMirrors(Streams.Account.KeyOf(stream)).Where(static mirror => mirror.MirrorDirect).Select(static mirror => mirror.Home)
            .Where(cluster.Calls.Reaches).ToList() is { Count: > 0 } mirrors
            ? cluster.NearestFirst(mirrors.Prepend(home), static name => name).First()
            : home;

    /// <summary>A new stream goes to the cluster that it names; else to the client's or, if that lacks the servers, to the nearest that has them.</summary>
    private async Task<ApiReply?> PlaceAsync(SuperCluster cluster, ApiSubject request, ApiCall call, string replyTo)
    {
        var config = request.Operation == ApiOperation.StreamCreate ? ApiJson.Read<StreamConfig>(call.Body) : ApiJson.Read<RestoreRequest>(call.Body).Config;
        if (DirectoryEntry.IsRegional(request.Stream) || await Streams.FindAsync(request.Stream) is not null)
        {
            return await AskHomeAsync(cluster, request, call, replyTo);
        }

        if (config.Placement?.Cluster is { } named)
        {
            return cluster.Calls.Knows(named) ? await ForwardAsync(cluster, named, request, call) : await AskHomeAsync(cluster, request, call, replyTo);
        }

        var best = await AskHomeAsync(cluster, request, call, replyTo);
        foreach (var other in LacksServers(best) ? cluster.Calls.InReach.ToList() : [])
        {
            if (await ForwardAsync(cluster, other, request, call) is var answer && !LacksServers(answer))
            {
                return answer;
            }

            // A cluster that lacks only the zones has come closest.
            best = ErrorIn(answer)?.Description == ApiErrors.ClusterNoZones.Description ? answer : best;
        }

        return best;
    }

    private async Task<ApiReply?> AskHomeAsync(SuperCluster cluster, ApiSubject request, ApiCall call, string replyTo)
    {
        if (request is { Stream.Length: > 0, Operation: not ApiOperation.StreamCreate } && IsUnknown(request.Stream))
        {
            // Another server of this cluster may have heard of the stream a moment ago.
            await cluster.Stored.CatchUpAsync();
        }

        var own = Streams.Account.FindInCatalog(request.Stream);
        if (FindHome(request.Stream) is { } home)
        {
            return await ForwardAsync(cluster, home, request, call);
        }

        // The stream may have moved meanwhile, or another cluster may have created it first. A request for a stream that was deleted meanwhile must not reach
        // another of the same name.
        var answer = await HandleHereAsync(request, call, replyTo);
        return ErrorCodeOf(answer) is var code && (code == ApiErrors.StreamNotFound.ErrorCode || code == ApiErrors.StreamNameExist.ErrorCode)
            && Streams.Account.FindElsewhere(request.Stream) is { } other
            && (own is null || (other.Created == own.Created && other.Generation > own.Generation))
                ? await ForwardAsync(cluster, other.Home, request, call)
                : answer;
    }

    /// <summary>The cluster that answers also counts and audits the request.</summary>
    private async Task<ApiReply> ForwardAsync(SuperCluster cluster, string home, ApiSubject request, ApiCall call)
    {
        var forwarded = new ForwardedRequest(_account, call.Subject, call.Body, call.DescribeClient(), call.Hops + 1, call.IsAudited, call.Rights);
        if (call.Hops >= HomeAddress.MaxHops
            || await cluster.Calls.CallAsync(home, ForwardVerb, DirectoryJson.Write(forwarded), ForwardTimeout) is not { } answer)
        {
            return Conclude(call, ApiAnswer.Refuse(request.Operation, ApiErrors.HomeNotAvail(home)));
        }

        if (request.Operation is ApiOperation.StreamCreate or ApiOperation.StreamUpdate or ApiOperation.StreamDelete && !ApiAnswer.IsRefusal(answer))
        {
            await LearnChangeAsync(cluster, home, request, answer);
        }

        return new ApiReply(default, answer);
    }

    /// <summary>
    /// Loads a change that another cluster has made for a client of this one, since the client's next request or publish depends on it. The home has usually
    /// made this cluster store it. It cannot while only the connection from here to there is up, so the list is fetched if it disagrees with the answer.
    /// </summary>
    private async Task LearnChangeAsync(SuperCluster cluster, string home, ApiSubject request, byte[] answer)
    {
        await cluster.Stored.CatchUpAsync();
        var known = Streams.Account.FindElsewhere(request.Stream);
        var isCurrent = request.Operation == ApiOperation.StreamDelete
            ? known?.Home != home
            : known is not null && ApiJson.TryRead<RestoreRequest>(answer, out var info) && known.Subjects.SequenceEqual(info.Config.Subjects ?? []);
        if (!isCurrent)
        {
            // After the timeout the client still gets its answer, and the next comparison brings the list.
            await cluster.Directory.RefreshAsync(home).WaitAsync(ListExchange.AnnounceTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Takes the acks of a backup's chunks and the chunks of a restore, or sends them to the cluster that waits for them.</summary>
    private sealed class Transfers(JetStreamApi api, int hops) : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message)
        {
            var isChunk = message.Subject.StartsWith("$JS.SNAPSHOT.RESTORE."u8);
            var home = api.SuperCluster is not { } cluster
                || Encoding.UTF8.GetString(message.Subject).Split('.') is not [_, _, _, var stream, var id, ..] ? null
                : isChunk ? cluster.Calls.InReach.FirstOrDefault(other => id.EndsWith(StreamRestores.MarkOf(other), StringComparison.Ordinal))
                : api.FindHome(stream);
            if (home is null || !api.TrySend(home, message, hops))
            {
                (isChunk ? api._restores : (IInternalSubscriber)api._snapshots).OnMessage(message);
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each message is handled on arrival.
        }
    }
}
