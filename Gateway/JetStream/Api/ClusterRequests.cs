using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Answers the requests of the system account, which concern the cluster and the streams of any account.</summary>
/// <param name="system">JetStream in the system account, which sends the answers and advisories.</param>
/// <param name="find">Finds JetStream in another account.</param>
/// <param name="grains">Reaches the cluster.</param>
/// <param name="replicas">The replicas of this server; null on a gateway.</param>
/// <param name="time">The server's clock.</param>
internal sealed class ClusterRequests(JetStreamApi system, Func<string, JetStreamApi> find, IGrainFactory grains, IServerReplicas? replicas, TimeProvider time)
    : IInternalSubscriber
{
    private const string Verb = "JS_SYSTEM";

    private SuperCluster? SuperCluster => system.Streams.Account.SuperCluster;

    private IStreamsGrain Cluster => grains.GetGrain<IStreamsGrain>(0);

    private string? ClusterName => system.Streams.Limits.ClusterName;

    /// <summary>Takes requests whenever the streaming side is available.</summary>
    public void Offer(StreamingService service, SubjectRouter router, InterestScope scope)
    {
        foreach (var subject in (string[])["META.>", "SERVER.>", "ACCOUNT.>"])
        {
            service.Offer(ApiSubject.Prefix + subject, this, scope: scope, router: router);
        }

        // The system account has no streams, and its users are told so, unless it uses the JetStream of another account or of a leaf.
        foreach (var subject in (string[])["INFO", "STREAM.>", "CONSUMER.>"])
        {
            service.Offer(ApiSubject.Prefix + subject, this, asked => system.Streams.Account.TakeRequests(asked), scope, router);
        }

        SuperCluster?.Calls.Handle(Verb, async (_, body) =>
            DirectoryJson.Read<ForwardedRequest>(body) is var request && Parse(request.Subject, request.Body, request.Hops) is var (operation, handle)
                ? ApiAnswer.Write(operation, await handle())
                : throw new IOException($"{request.Subject} is unknown here"));
    }

    public void OnMessage(in PublishedMessage message) =>
        system.Answer(message, Parse(Encoding.UTF8.GetString(message.Subject), message.Payload.ToArray(), hops: 0));

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each request is started on arrival.
    }

    private (ApiOperation Operation, Func<Task<object>> Handle)? Parse(string subject, byte[] body, int hops) =>
        FindHandler(subject, body, hops) is var (operation, handle) ? (operation, () => HandleInTimeAsync(operation, handle, hops)) : null;

    private async Task<object> HandleInTimeAsync(ApiOperation operation, Func<Task<object>> handle, int hops)
    {
        if (await system.WaitUntilReadyAsync(hops > 0 ? JetStreamApi.ForwardTimeout : null) is not { } timeLeft)
        {
            return ApiErrors.ClusterNotAvail;
        }

        using var deadline = system.BeginDeadline(operation, timeLeft);
        return await handle();
    }

    private (ApiOperation Operation, Func<Task<object>> Handle)? FindHandler(string subject, byte[] body, int hops)
    {
        return subject[ApiSubject.Prefix.Length..].Split('.') switch
        {
            ["ACCOUNT", "PURGE", var account] => (ApiOperation.AccountPurge, () => PurgeEverywhereAsync(account)),
            ["ACCOUNT", "STREAM", "MOVE", var account, var stream] =>
                (ApiOperation.StreamUpdate, () => AtHomeAsync(account, stream, () => MoveAsync(account, stream, body))),
            ["ACCOUNT", "STREAM", "CANCEL_MOVE", var account, var stream] =>
                (ApiOperation.StreamUpdate, () => AtHomeAsync(account, stream, () => CancelMoveAsync(account, stream, body))),
            ["META", "LEADER", "STEPDOWN"] => (ApiOperation.MetaLeaderStepdown, () => StepDownAsync(body)),
            ["META", "FORGET", var cluster] => (ApiOperation.MetaForget, () => ForgetAsync(cluster)),
            ["SERVER", "REMOVE"] => (ApiOperation.MetaServerRemove, () => WithServerAsync(body, RemoveAsync)),
            ["SERVER", "EVACUATE"] => (ApiOperation.MetaServerEvacuate, () => WithServerAsync(body, EvacuateAsync)),
            _ when ApiSubject.Parse(subject) is { Operation: not ApiOperation.ConsumerMsgNext and var operation } =>
                (operation, static () => Task.FromResult<object>(ApiErrors.NotEnabledForAccount)),
            _ => null,
        };

        Task<object> AtHomeAsync(string account, string stream, Func<Task<object>> handle) =>
            SuperCluster?.FindHome(ChannelKey.PrefixOf(account) + stream) is { } home ? ForwardAsync(home) : handle();

        async Task<object> PurgeEverywhereAsync(string account)
        {
            var homes = hops > 0 ? [] : SuperCluster?.Directory.View.FindElsewhere(account).Select(static entry => entry.Home).Distinct() ?? [];
            var answers = await Task.WhenAll(homes.Select(ForwardAsync).Prepend(PurgeAsync(account)));
            return Array.Find(answers, static answer => answer is ApiError || (answer is byte[] json && ApiAnswer.IsRefusal(json))) ?? answers[0];
        }

        async Task<object> ForwardAsync(string home)
        {
            var request = DirectoryJson.Write(new ForwardedRequest(system.Streams.Account.Name, subject, body, Client: null, hops + 1, IsAudited: false));
            var answer = hops < HomeAddress.MaxHops ? await SuperCluster!.Calls.CallAsync(home, Verb, request, JetStreamApi.ForwardTimeout) : null;
            return answer ?? (object)ApiErrors.HomeNotAvail(home);
        }
    }

    /// <summary>Frees the names and subjects of a cluster that is gone for good. If it comes back, its streams are listed again.</summary>
    private async Task<object> ForgetAsync(string cluster) =>
        SuperCluster is not { } own ? ApiErrors.ClusterRequired
        : own.Calls.Reaches(cluster) ? ApiErrors.BadRequest with { Description = $"cluster {cluster} is in reach" }
        : await own.Exchange.ForgetAsync(cluster) ? new Done()
        : ApiErrors.BadRequest with { Description = $"no stream of a cluster {cluster} is listed here" };

    /// <summary>Deletes the streams of an account, also of one that is no longer configured. Channels of NATS Streaming stay.</summary>
    private async Task<object> PurgeAsync(string account)
    {
        foreach (var stream in (await Cluster.ListAsync()).Where(stream => stream.IsCapturing && ChannelKey.Parse(stream.Name).Account == account))
        {
            if (await find(account).Streams.DeleteAsync(AccountStreams.Shown(stream)) is ApiError error)
            {
                return error;
            }
        }

        return new AccountPurged();
    }

    private async Task<object> StepDownAsync(byte[] body) => system.Streams.Account.ServerCount == 1
        ? ApiErrors.ClusterRequired
        : await StepDownRequest.HandleAsync(
            body,
            replicas is null ? null : await replicas.DescribeAsync(channel: null),
            ClusterName,
            placement => system.Streams.Account.StepDownAsync(channel: null, placement));

    /// <summary>In a super-cluster the stream leaves for a cluster that the request names, or for the nearest one with tags that this one lacks.</summary>
    private async Task<object> MoveAsync(string account, string name, byte[] body)
    {
        if (SuperCluster is null || RequestBodies.Check<PeerRequest>(body) is not null || await FindAsync(account, name) is not { } stream)
        {
            return await InClusterAsync(body, peer => MoveReplicaAsync(account, name, peer));
        }

        var request = ApiJson.Read<PeerRequest>(body);
        if (request is { Named: null, Cluster: { } cluster } && cluster != ClusterName)
        {
            return await find(account).Streams.MoveAwayAsync(stream, cluster, request.Tags);
        }

        var answer = await InClusterAsync(body, peer => MoveReplicaAsync(account, name, peer));
        return request.Tags is not null && (answer.Equals(ApiErrors.PeerRemap) || answer.Equals(ApiErrors.ClusterRequired))
            ? await find(account).Streams.MoveAwayAsync(stream, cluster: null, request.Tags)
            : answer;
    }

    private async Task<object> CancelMoveAsync(string account, string name, byte[] body) =>
        await FindAsync(account, name) is { Move: not null } stream
            ? await find(account).Streams.CancelMoveAsync(stream, ApiJson.TryRead<PeerRequest>(body, out var request) && request.Force)
        : SuperCluster is null && system.Streams.Account.ServerCount == 1 ? ApiErrors.ClusterRequired
        : await CancelReplicaMoveAsync(account, name);

    /// <summary>Asks the metadata, since an account that does not exist must not be made for the question.</summary>
    private async Task<StreamSettings?> FindAsync(string account, string name) =>
        await AskMetadataAsync(account, name) is { } stream && stream.Allows(StreamUse.Find) ? AccountStreams.Shown(stream) : null;

    private async Task<StreamSettings?> AskMetadataAsync(string account, string name) =>
        ChannelKey.IsName(name) ? await LeaderCalls.RetryAsync(time, () => Cluster.FindAsync(ChannelKey.PrefixOf(account) + name)) : null;

    private async Task<object> MoveReplicaAsync(string account, string name, PeerRequest request)
    {
        if (await AskMetadataAsync(account, name) is not { } stream)
        {
            return ApiErrors.StreamNotFound;
        }

        var streams = find(account).Streams;
        return request is { Named: null, Tags: null }
            ? ApiErrors.BadRequest with { Description = "name the server to move away from, or the tags to move to" }
            : await streams.Account.MoveAsync(name, request) ?? (object)await streams.DescribeAsync(AccountStreams.Shown(stream));
    }

    /// <summary>As in nats-server, a placement that has caused the move goes with it.</summary>
    private async Task<object> CancelReplicaMoveAsync(string account, string name) => !ChannelKey.IsName(name)
        ? ApiErrors.StreamNotFound
        : await LeaderCalls.AtMostOnceAsync(time, () => Cluster.CancelMoveAsync(ChannelKey.PrefixOf(account) + name, RequestDeadline.Left)) switch
        {
            { Outcome: StreamOutcome.Done, Stream: { } stream, UnmetTags: null } => await find(account).Streams.DescribeAsync(AccountStreams.Shown(stream)),
            { Outcome: StreamOutcome.Done, Stream: { } stream } => await find(account).Streams.ForgetPlacementAsync(AccountStreams.Shown(stream)),
            var refused => StreamRequests.ErrorOf(refused),
        };

    private async Task<object> RemoveAsync(string server)
    {
        if (await LeaderCalls.AtMostOnceAsync(time, () => Cluster.RemoveServerAsync(server, RequestDeadline.Left)) is { } reason)
        {
            return ApiErrors.RaftGeneral with { Description = reason };
        }

        system.Advisories.TellRemoved(server, ClusterName);
        return new Done();
    }

    /// <summary>Moves every replica that another server can take. The server stays in the cluster.</summary>
    private async Task<object> EvacuateAsync(string server)
    {
        var staying = 0;
        foreach (var stream in await Cluster.ListAsync())
        {
            var change = await Cluster.MoveReplicaAsync(stream.Name, server);
            if (change.Outcome == StreamOutcome.Unavailable)
            {
                return StreamRequests.ErrorOf(change);
            }

            staying += change.Outcome is StreamOutcome.NoServers or StreamOutcome.NoZones ? 1 : 0;
        }

        return staying == 0 ? new Done() : ApiErrors.PeerRemap with { Description = $"{ApiErrors.PeerRemap.Description} for {staying} streams" };
    }

    private Task<object> WithServerAsync(byte[] body, Func<string, Task<object>> handle) => InClusterAsync(body, async request =>
        request.Named is null ? ApiErrors.BadRequest
        : request.FindAmong(await LeaderCalls.RetryAsync(time, () => Cluster.ListServersAsync())) is { } server ? await handle(server)
        : ApiErrors.ClusterServerNotMember);

    private async Task<object> InClusterAsync(byte[] body, Func<PeerRequest, Task<object>> handle) =>
        system.Streams.Account.ServerCount == 1 ? ApiErrors.ClusterRequired
        : RequestBodies.Check<PeerRequest>(body) ?? await handle(ApiJson.Read<PeerRequest>(body));
}
