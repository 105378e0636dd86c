using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.JetStream.Consumers;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>
/// JetStream for the clients of one account: answers <c>$JS.API</c>, takes the acks of consumers, and owns the receivers that deliver messages. Towards clients
/// it behaves like nats-server; the channels and consumers behind it know nothing of that protocol.
/// </summary>
internal sealed partial class JetStreamApi
{
    private const string PullPrefix = ApiSubject.ConsumerPrefix + "MSG.NEXT.";

    private static readonly string[] Deletions = [ApiSubject.Prefix + "STREAM.DELETE.", ApiSubject.Prefix + "ACCOUNT.PURGE."];

    private readonly SubjectRouter _router;
    private readonly ChannelClient _channels;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly string? _domain;
    private readonly string _account;
    private readonly string _serverName;
    private readonly StreamingConnection _server = new();
    private readonly bool _isStrict;
    private readonly bool _isInCluster;
    private readonly bool _isOfSystem;
    private readonly ServerIdentity _identity;
    private readonly CurrentSettings _settings;
    private readonly DirectGets _gets;
    private readonly PullQueues _pulls;
    private readonly StreamSnapshots _snapshots;
    private readonly StreamRestores _restores;
    private InternalSubscription[] _refusals = [];

    public JetStreamApi(
        Account account, StreamCatalog catalog, GatewayOptions options, ServerIdentity identity, IGrainFactory grains, ChannelClient channels,
        StoredMessages stored, ApiCounts counts, CurrentSettings settings, TimeProvider time, ILogger logger, IServerReplicas? replicas = null,
        Account? system = null, CancellationToken stopping = default)
    {
        _router = account.Router;
        _channels = channels;
        _time = time;
        _logger = logger;
        (_domain, _account, _serverName) = (options.JetStream.Domain, account.Name, identity.Name);
        Counts = new ApiCounts(counts);
        Replies = new InternalPublishers(_router);
        _isStrict = options.JetStream.IsStrict;
        Advisories = new Advisories(Replies, account.Name, _domain, time)
        {
            SystemAccount = system is null || system == account ? null : new(new InternalPublishers(system.Router), system.Name, _domain, time),
        };
        (_isInCluster, _isOfSystem) = (options.Cluster is not null, system == account && account.Name != AccountNames.Global);
        (_identity, _settings) = (identity, settings);
        var (isAlwaysLong, isInRegion) = (options.JetStream.HasLongAckSubjects is true, catalog.SuperCluster is not null);
        Receivers = new JetStreamReceivers(_router, stored, _domain, time)
        {
            Advisories = Advisories,
            Place = isAlwaysLong || isInRegion || _router.OffersLongAcks ? Place : "",
            IsAlwaysLong = isAlwaysLong,
            IsLongForLeaves = _router.OffersLongAcks && !isAlwaysLong && !isInRegion,
            Marks = isInRegion || _router.OffersLongAcks ? stream => Streams!.Account.FollowMark(stream, Site) : null,
            Acknowledge = AcknowledgeUpTo,
        };
        Streams = new StreamRequests(
            new AccountStreams(account, catalog, grains, time), grains, channels, stored, settings, identity.Name, time, Advisories, Counts, replicas);
        var letters = new LetterChecks(Streams, logger);
        var passed = new PassedPulls(grains, channels, Replies, time, stopping);
        Consumers = new ConsumerRequests(Streams, grains, passed, options.JetStream.ConsumerPolicies, letters, time, Advisories);
        _pulls = new PullQueues(time);
        var reads = new DirectReads(Streams.Account, channels, time, catalog.SuperCluster is null ? null : new MirrorChecks(grains, time));
        _gets = new DirectGets(reads, grains, stored, Replies, settings, time);
        _snapshots = new StreamSnapshots(Streams, Consumers, grains, stored, Replies, Advisories, time);
        _restores = new StreamRestores(Streams, grains, stored, Replies, Advisories, time, logger)
        {
            CheckLetters = (name, rights) => letters.FindObstacleAsync(name, rights, subjects: [ChannelPattern.All]),
            Domain = _domain,
        };
        if (catalog.SuperCluster is { } cluster)
        {
            Lists = new MergedLists(cluster, Streams, _account, _domain);
            _arrivals =
            [
                .. Enumerable.Range(0, HomeAddress.MaxHops + 1)
                    .Select(hops => (new Requests(this, ApiSubject.Prefix.Length, hops: hops), new Acks(this, hops), new Transfers(this, hops))),
            ];
        }
    }

    /// <inheritdoc cref="StreamingOptions.RequestTimeout"/>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>Requests wait for this. Until the catalog has heard from its cluster, they would be judged as on a server alone and without streams.</summary>
    public required Task Ready { get; init; }

    public StreamRequests Streams { get; }

    public ConsumerRequests Consumers { get; }

    /// <summary>Delivers the messages of consumers to the account's clients.</summary>
    public JetStreamReceivers Receivers { get; }

    public SubjectRouter Router => _router;

    public InternalPublishers Replies { get; }

    public Advisories Advisories { get; }

    /// <summary>Counts the account's API requests.</summary>
    public ApiCounts Counts { get; }

    /// <summary>
    /// Whether an ack in the short form, which names no domain, is for this JetStream. With leaves it is only while this cluster writes that form. In a
    /// super-cluster it belongs to a delivery of a server that had not joined yet, and is taken if no leaf and no other JetStream could have sent that.
    /// </summary>
    private bool TakesShortAcks => Receivers.IsLongForLeaves
        ? !_router.HasLongAcks
        : !Receivers.IsAlwaysLong && (_domain is null || SuperCluster is null || (!_router.HasLeaves && !SuperCluster.Calls.MeetsOtherJetStream));

    /// <summary>Tells the acks of this site from those of one that began with a copy of its disk; empty for an unnamed cluster, and for a single hub.</summary>
    private string Site => _settings.Options.Cluster is { } cluster ? cluster.Name ?? "" : _settings.Options.Leaves.Remotes.Count > 0 ? _identity.Name : "";

    /// <summary>Whether that is the server's id, for lack of a name. Its own clients may then bring acks from before its start.</summary>
    private bool IsSiteOfOneStart => Site == _identity.Id;

    /// <summary>The tokens that the long form of an ack has before the stream.</summary>
    private string Place => $"{_domain ?? "_"}.{SubjectNames.Hash(_account)}.";

    private string[] Prefixes => _domain is null ? [ApiSubject.Prefix] : [ApiSubject.Prefix, DomainSubjects.PrefixOf(_domain)];

    /// <summary>Refuses requests as nats-server does while it has no cluster, until <see cref="Offer"/> is called.</summary>
    /// <param name="hold">Holds a request of the given size until the server has started; false if the request is to be refused.</param>
    public void Refuse(Func<int, Task<bool>> hold) => ReplaceRefusals(Array.ConvertAll(Prefixes, prefix => _router.Subscribe(
        Encoding.UTF8.GetBytes(prefix + ">"), new Requests(this, prefix.Length, hold), RequestsUnder(prefix), InterestScope.OwnClients)));

    /// <summary>Starts to take acks, and to take requests whenever the streaming side is available.</summary>
    public void Offer(StreamingService service, InterestScope scope)
    {
        ReplaceRefusals([]);
        foreach (var prefix in Prefixes)
        {
            service.Offer(prefix + ">", new Requests(this, prefix.Length), RequestsUnder(prefix), scope, router: _router);
        }

        if (SuperCluster is not null)
        {
            OfferToOtherClusters(service);
        }

        // Clients beyond a leaf write to a bucket under its domain, since the subjects of buckets do not pass a leaf connection.
        foreach (var prefix in Prefixes[1..])
        {
            foreach (var subjects in DomainSubjects.Buckets)
            {
                service.Keep(_router, _router.Alias(prefix + subjects, Encoding.UTF8.GetByteCount(prefix)));
            }
        }

        scope = scope == InterestScope.OwnClients ? InterestScope.Unannounced : scope;
        service.Keep("$JS.ACK.>", new Acks(this), scope: scope, router: _router);
        service.Keep(StreamSnapshots.AckSubjects, new Transfers(this, hops: 0), scope: scope, router: _router);
        service.Keep(StreamRestores.ChunkSubjects, new Transfers(this, hops: 0), scope: scope, router: _router);
    }

    /// <summary>Asks leaves for the acks of a stream's consumers, until the result is disposed of; null on a server without leaves.</summary>
    public IDisposable? ExpectAcks(string stream) => Receivers.IsLongForLeaves && _isInCluster
        ? _router.OfferToLeaves($"$JS.ACK.{Receivers.Place}{stream}.>", $"$JS.ACK.{stream}.>")
        : _router.OfferToLeaves($"$JS.ACK.{Receivers.Place}{stream}.>");

    /// <summary>Answers a request that is handled elsewhere; without a handler it gets no responders.</summary>
    public void Answer(in PublishedMessage message, (ApiOperation Operation, Func<Task<object>> Handle)? request)
    {
        if (message.ReplyTo.IsEmpty || !message.MayBeRequest)
        {
            return;
        }

        var call = CallOf(message, ApiSubject.Prefix.Length);
        _ = AnswerAsync(ClientOf(message), call.Subject, Encoding.UTF8.GetString(message.ReplyTo), async () =>
        {
            if (request is not var (operation, handle))
            {
                return ApiReply.Status("503");
            }

            try
            {
                return Conclude(call, ApiAnswer.Write(operation, call.NeedsHigherLevel ? ApiErrors.RequiredApiLevel : await handle()));
            }
            catch (Exception exception)
            {
                return Fail(call, operation, exception);
            }
        });
    }

    /// <summary>Handles a request of the operator, of a kind that is answered in JSON.</summary>
    public async Task<byte[]> RequestAsync(string subject, byte[] body, WriteRights? rights = null)
    {
        // Pages are refreshed every few seconds, and may be open to all. Their reads must not fill the account's audit trail.
        var isRead = subject.Split('.') is [_, "INFO" or "NAMES", ..];
        var call = new ApiCall(ApiSubject.Prefix + subject, body, static () => null) { IsAudited = !isRead, TimeLeft = RequestDeadline.Left, Rights = rights };
        return (await HandleAsync(call, replyTo: ""))!.Value.Body;
    }

    /// <summary>
    /// Limits a request's wait for the cluster. Snapshots, restores and the requests that go through all streams take as long as those need,
    /// and pulls and direct gets are too frequent for a timer each.
    /// </summary>
    public RequestDeadline? BeginDeadline(ApiOperation operation, TimeSpan? timeLeft) =>
        operation is ApiOperation.StreamSnapshot or ApiOperation.StreamRestore or ApiOperation.AccountPurge or ApiOperation.MetaServerEvacuate
            or ApiOperation.ConsumerMsgNext or ApiOperation.DirectGet
        ? null
        : RequestDeadline.BeginRequest(Streams.Account.ServerCount > 1, LimitOf(timeLeft), _time);

    /// <summary>Waits for <see cref="Ready"/>, and returns the time that the request has left then; null if that has run out before.</summary>
    public async Task<TimeSpan?> WaitUntilReadyAsync(TimeSpan? timeLeft)
    {
        var (begun, limit) = (_time.GetTimestamp(), LimitOf(timeLeft));
        if (Ready.IsCompleted)
        {
            return limit;
        }

        await Ready.WaitAsync(TimerRange.Fit(limit), _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Ready.IsCompleted && limit - _time.GetElapsedTime(begun) is { Ticks: > 0 } rest ? rest : null;
    }

    /// <summary>An account that is deleted and comes back while the server starts still has its earlier ones.</summary>
    private void ReplaceRefusals(InternalSubscription[] refusals) => Array.ForEach(Interlocked.Exchange(ref _refusals, refusals), _router.Unsubscribe);

    private TimeSpan LimitOf(TimeSpan? timeLeft) => timeLeft is { } left && left < RequestTimeout ? left : RequestTimeout;

    /// <summary>
    /// The subjects that the API takes. An unknown one must not be answered here: an import of the whole API also brings what is meant for a stream, which
    /// answers itself. Without another subscriber, its client gets "no responders" as for any subject.
    /// </summary>
    private SubjectPredicate RequestsUnder(string prefix) => subject => Streams.Account.TakeRequests(subject)
        && (subject[prefix.Length..].StartsWith("DIRECT.GET."u8)
            || ApiSubject.Parse(ApiSubject.Prefix + Encoding.UTF8.GetString(subject[prefix.Length..])) is not null);

    private ApiCall CallOf(in PublishedMessage message, int prefixLength, int hops = 0)
    {
        var client = message.Publisher;
        return new ApiCall(ApiSubject.Prefix + Encoding.UTF8.GetString(message.Subject[prefixLength..]), message.Payload.ToArray(), () => Describe(client))
        {
            NeedsHigherLevel = ApiLevels.AreTooLow(message.Headers),
            Hops = hops,
            Rights = ReadsMessages(message.Subject[prefixLength..]) ? null : WriteRights.Of(message, _account),
        };

        // Pulls and gets need no rights, and are too frequent for the cost of finding them.
        static bool ReadsMessages(ReadOnlySpan<byte> request) =>
            request.StartsWith("CONSUMER.MSG.NEXT."u8) || request.StartsWith("DIRECT.GET."u8) || request.StartsWith("STREAM.MSG.GET."u8);
    }

    /// <summary>Describes a client for this account. Of a client of another account it tells only that account.</summary>
    private RequestInfo? Describe(IPublisher? publisher) =>
        publisher?.Details is not { } client ? null
        : RequestInfo.Of(client, _serverName, Streams.Limits.ClusterName) is var info && info.Acc == _account ? info
        : new RequestInfo { Acc = info.Acc };

    /// <summary>The state of the connection that sent a message; on its read loop. This server's own messages have a separate state.</summary>
    private StreamingConnection ClientOf(in PublishedMessage message) => message.Publisher is { } publisher ? StreamingConnection.Of(publisher) : _server;

    /// <summary>Sends an answer when it is ready. If this server has sent the client away meanwhile, the answer follows it to its new server.</summary>
    private async Task AnswerAsync(StreamingConnection client, string subject, string replyTo, Func<Task<ApiReply?>> find)
    {
        client.OnRequestIssued();
        try
        {
            if (await find() is not { } answer)
            {
                return;
            }

            if (client.Departure is { } departure)
            {
                await Replies.FollowAsync(departure, replyTo, _time);
            }

            var isUnserved = answer.Headers.Span.SequenceEqual(ServerWriter.NoResponders);
            Replies.SendWithHeaders(replyTo, isUnserved ? ServerWriter.NoRespondersOn(Encoding.UTF8.GetBytes(subject)) : answer.Headers.Span, answer.Body);
        }
        finally
        {
            client.OnRequestEnded();
        }
    }

    /// <summary>Handles a client's request. Returns null if the reply is sent separately: by the consumer for a pull, or by the snapshot sender.</summary>
    private Task<ApiReply?> HandleAsync(ApiCall call, string replyTo) =>
        Ready.IsCompleted ? HandleNowAsync(call, replyTo) : HandleWhenReadyAsync(call, replyTo);

    private async Task<ApiReply?> HandleWhenReadyAsync(ApiCall call, string replyTo) =>
        await WaitUntilReadyAsync(call.TimeLeft) is { } timeLeft ? await HandleNowAsync(call with { TimeLeft = timeLeft }, replyTo) : RefuseEarly(call);

    private Task<ApiReply?> HandleNowAsync(ApiCall call, string replyTo) =>
        ApiSubject.Parse(call.Subject) is not { } request ? Task.FromResult<ApiReply?>(ApiReply.Status("503"))
        : SuperCluster is { } cluster && Streams.Account.AreAllowed && !call.NeedsHigherLevel ? RouteAsync(cluster, request, call, replyTo)
        : HandleHereAsync(request, call, replyTo);

    private async Task<ApiReply?> HandleHereAsync(ApiSubject request, ApiCall call, string replyTo)
    {
        var body = call.Body;
        using var deadline = BeginDeadline(request.Operation, call.TimeLeft);
        try
        {
            switch (request.Operation)
            {
                case ApiOperation.ConsumerMsgNext or ApiOperation.DirectGet when !Streams.Account.AreAllowed:
                    return ApiReply.Status("503");
                case ApiOperation.ConsumerMsgNext or ApiOperation.DirectGet when call.NeedsHigherLevel:
                    return ApiReply.Status("412 Required Api Level");
                case var operation when Check(call, operation) is { } error:
                    return Conclude(call, ApiAnswer.Refuse(operation, error));
                case ApiOperation.ConsumerMsgNext:
                    return await Consumers.PullAsync(request.Stream, request.Consumer, body, replyTo) is { } status ? new ApiReply(status, []) : null;
                case ApiOperation.StreamSnapshot:
                    await SendSnapshotAsync(request.Stream, call, replyTo);
                    return null;
                case ApiOperation.StreamMsgGet:
                    return Conclude(call, await Streams.HandleAsync(request, body), hasMessage: true);
                case ApiOperation.StreamRestore:
                    return Conclude(call, await _restores.HandleAsync(request.Stream, call));
                case ApiOperation.DirectGet:
                    return await _gets.HandleAsync(request, body, replyTo);
                case ApiOperation.StreamCreate or ApiOperation.StreamUpdate when await Streams.CheckTargetsAsync(request, body, call.Rights) is { } error:
                    return Conclude(call, ApiAnswer.Refuse(request.Operation, error));
                case ApiOperation.ConsumerInfo:
                    await _pulls.WaitForEarlierAsync($"{PullPrefix}{request.Stream}.{request.Consumer}");
                    return Conclude(call, await Consumers.HandleAsync(request, body, call.Rights));
                case var _ when call.Subject.StartsWith(ApiSubject.ConsumerPrefix, StringComparison.Ordinal):
                    return Conclude(call, await Consumers.HandleAsync(request, body, call.Rights));
                default:
                    return Conclude(call, await Streams.HandleAsync(request, body));
            }
        }
        catch (Exception exception)
        {
            return Fail(call, request.Operation, exception);
        }
    }

    private async Task SendSnapshotAsync(string stream, ApiCall call, string replyTo)
    {
        var isAnswered = false;
        try
        {
            await _snapshots.HandleAsync(stream, call, answer =>
            {
                isAnswered = true;
                (call.Answer ?? (body => Replies.SendWithHeaders(replyTo, headers: [], body)))(Conclude(call, answer).Body);
            });
        }
        catch (Exception exception) when (isAnswered)
        {
            // The receiver of the backup has been told. The request gets no second answer.
            LogRequestFailed(exception, call.Subject);
        }
    }

    private ApiError? Check(ApiCall call, ApiOperation operation) =>
        !Streams.Account.AreAllowed ? ApiErrors.NotEnabledForAccount
        : call.NeedsHigherLevel ? ApiErrors.RequiredApiLevel
        : RequestBodies.Check(operation, call.Body, _isStrict);

    private async Task<ApiReply?> HandleEarlyAsync(Task<bool> held, ApiCall call, string replyTo) =>
        await held ? await HandleAsync(call, replyTo) : RefuseEarly(call);

    private ApiReply RefuseEarly(ApiCall call) =>
        ApiSubject.Parse(call.Subject) is { } request ? Unavailable(call, request.Operation, ApiErrors.ClusterNotAvail) : ApiReply.Status("503");

    private void AcknowledgeUpTo(ConsumerSettings consumer, ulong sequence)
    {
        var collector = CollectAcks(consumer.Stream, consumer.Name);
        collector.Add(new ConsumerAck(sequence), _server);
        collector.Send();
    }

    private ConsumerAckCollector CollectAcks(string stream, string consumer) => new(() => Streams.Account.FindHereAsync(stream), consumer, _channels, _logger);

    /// <summary>
    /// Counts and audits a request. An answer with a stored message gets no event, whose readers need not be allowed to read the stream. A deletion of streams
    /// is logged too, since its audit event may have had no subscriber.
    /// </summary>
    private ApiReply Conclude(ApiCall call, byte[] answer, bool hasMessage = false)
    {
        if (call.IsAudited)
        {
            Counts.Count(answer);
            if (!hasMessage || ApiAnswer.IsRefusal(answer))
            {
                Advisories.Audit(call, answer, _serverName);
            }
        }

        if (!ApiAnswer.IsRefusal(answer) && Array.Exists(Deletions, prefix => call.Subject.StartsWith(prefix, StringComparison.Ordinal)))
        {
            LogDeleted(call.Subject, _account, call.DescribeClient() is { } client
                ? $"user {GoQuote.Quote(Encoding.UTF8.GetBytes(client.User ?? ""))} at {client.Host} - cid:{client.Id}"
                : "an operator");
        }

        return new(default, answer);
    }

    private ApiReply Fail(ApiCall call, ApiOperation operation, Exception exception)
    {
        // The log has said which servers are down and which streams have stopped, and their clients ask again and again.
        var isStopped = exception is LeaderMovedException { IsStopped: true };
        if (!isStopped && !exception.IsAbsence())
        {
            LogRequestFailed(exception, call.Subject);
        }

        return Unavailable(call, operation, isStopped ? ApiErrors.StreamStopped : ApiErrors.ClusterNotAvail);
    }

    /// <summary>Refuses a request for now. A pull or a direct get gets a status: its client would take an error's JSON for a message.</summary>
    private ApiReply Unavailable(ApiCall call, ApiOperation operation, ApiError error) => operation is ApiOperation.ConsumerMsgNext or ApiOperation.DirectGet
        ? ApiReply.Status("503")
        : Conclude(call, ApiAnswer.Refuse(operation, error));

    [LoggerMessage(3207, LogLevel.Information, "{Subject} in account {Account} done for {Client}")]
    private partial void LogDeleted(string subject, string account, string client);

    [LoggerMessage(3203, LogLevel.Warning, "JetStream request on {Subject} failed without an answer")]
    private partial void LogRequestFailed(Exception exception, string subject);

    /// <summary>Takes API requests, and answers each as soon as it can.</summary>
    private sealed class Requests(JetStreamApi api, int prefixLength, Func<int, Task<bool>>? hold = null, int hops = 0) : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message)
        {
            if (!message.ReplyTo.IsEmpty && message.MayBeRequest)
            {
                var (call, replyTo) = (api.CallOf(message, prefixLength, hops), Encoding.UTF8.GetString(message.ReplyTo));
                var (sender, isPull) = (api.ClientOf(message), call.Subject.StartsWith(PullPrefix, StringComparison.Ordinal));
                if (isPull && message.Publisher is ClientConnection client)
                {
                    client.NotePull(api._account, call.Subject.AsSpan(PullPrefix.Length), api._time);
                }

                var handle = () => hold is null ? api.HandleAsync(call, replyTo) : api.HandleEarlyAsync(hold(call.Body.Length), call, replyTo);
                _ = api.AnswerAsync(sender, call.Subject, replyTo, isPull ? () => api._pulls.RunAsync(sender, call.Subject, handle) : handle);
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each request is started on arrival.
        }
    }

    /// <summary>Takes acks. A client that wants a reply gets an empty one once the ack is in the log, or a 503 status if no consumer takes the ack.</summary>
    private sealed class Acks(JetStreamApi api, int hops = 0) : IInternalSubscriber, IHeldReceiver
    {
        private readonly RecentlyUsed<(string Stream, string Consumer), ConsumerAckCollector> _collectors = new(api._time);
        private readonly ConcurrentQueue<ConsumerAckCollector> _touched = new();

        /// <summary>The beginning of this domain's acks in the long form; null on a server that meets no other domain.</summary>
        private readonly byte[]? _ownDomain =
            api._router.HasLeaves || api.SuperCluster is not null ? Encoding.UTF8.GetBytes($"$JS.ACK.{api._domain ?? "_"}.") : null;

        /// <summary>The same with the account, on every server. Rights for the short form take these two tokens for a stream and a consumer.</summary>
        private readonly byte[] _ownPlace = Encoding.UTF8.GetBytes($"$JS.ACK.{api.Place}");

        /// <summary>The consumer of the last ack, until a read ends. Acks come in rows for one consumer, which then need no lookup.</summary>
        private volatile Target? _last;

        public bool TakesRelayedAcks => true;

        public void OnMessage(in PublishedMessage message)
        {
            if (message.MayBeRequest)
            {
                Take(message, wasHeld: false);
            }
        }

        public void OnReadCompleted(IPublisher publisher) => Flush();

        void IHeldReceiver.TakeHere(in PublishedMessage message)
        {
            Take(message, wasHeld: true);
            Flush();
        }

        bool IHeldReceiver.TryPassOn(string cluster, in PublishedMessage message) => api.TrySend(cluster, message, hops);

        void IHeldReceiver.GiveUp(string cluster, in PublishedMessage message)
        {
            // A client that asked for an answer times out, and the message is delivered again.
        }

        private void Take(in PublishedMessage message, bool wasHeld)
        {
            var client = api.ClientOf(message);
            var asked = message.ReplyTo.IsEmpty ? null : new Asked(Encoding.UTF8.GetString(message.Subject), Encoding.UTF8.GetString(message.ReplyTo));

            // If the account imports the subject, or a leaf has it too, the consumer may be one of the other side, which answers itself.
            var isOwn = asked is null || (api.Streams.Account.TakeRequests(message.Subject) && !api.Replies.MayBeForLeaf(message));
            if (!api.Streams.Account.AreAllowed || !AckSubject.TryParse(message.Subject, out var ack) || IsForOthers(message.Subject, ack.IsLong))
            {
                // The consumer may be that of a cluster with a JetStream of its own, which gets the ack by its interest.
                Confirm(client, asked, isOwn && (api.SuperCluster is null || api._domain is null || message.Subject.StartsWith(_ownDomain)) ? false : null);
                return;
            }

            var body = AckBody.Parse(message.Payload);
            if (body.Kind == AckKind.Unknown)
            {
                Confirm(client, asked, isOwn ? true : null);
                return;
            }

            var meaning = body.Kind switch
            {
                AckKind.Refuse => AckMeaning.Again,
                AckKind.Progress => AckMeaning.Progress,
                AckKind.Terminate => AckMeaning.Ended,
                _ => AckMeaning.Done,
            };
            var target = _last is { } last && ack.Consumer.SequenceEqual(last.Consumer) && ack.Stream.SequenceEqual(last.Stream)
                && ack.Mark.SequenceEqual(last.Mark) ? last : _last = Aim(Find(ack.Stream, ack.Consumer), ack.Mark);
            if (target.IsOutOfReach || (target.IsOfOtherSite && (!api.IsSiteOfOneStart || message.Publisher?.Kind == ConnectionKind.Leaf)))
            {
                Confirm(client, asked, isOwn ? false : null);
                return;
            }

            if (target.Home is { } home)
            {
                // A message whose ack is lost is delivered again.
                if (!api.TrySend(home, message, hops) && asked is not null)
                {
                    Reply(client, asked, OutOfReach(home));
                }

                return;
            }

            if (!wasHeld && target.Held?.TryTake(message, this, sender: null) == true)
            {
                return;
            }

            var reason = meaning == AckMeaning.Ended && !body.Argument.IsEmpty
                ? Encoding.UTF8.GetString(body.Argument[..Math.Min(body.Argument.Length, DeadLetterHeaders.MaxDetailBytes)])
                : null;
            var said = new ConsumerAck(ack.Numbers.StreamSequence, meaning, body.Delay ?? default, ack.Numbers.DeliveryCount, reason);
            var advise = meaning is AckMeaning.Again or AckMeaning.Ended
                ? api.Advisories.PrepareRefusal(
                    Encoding.UTF8.GetString(ack.Stream), Encoding.UTF8.GetString(ack.Consumer), ack.Numbers, meaning == AckMeaning.Ended, body.Argument)
                : null;
            var isFirst = asked is null && advise is null ? target.Collector.Add(said, client)
                : body.Kind == AckKind.Next ? AddAndPull(target, said, client, asked!, isOwn, body.Argument.ToArray())
                : AddAndConfirm(target, said, client, asked, isOwn, advise);
            if (isFirst)
            {
                _touched.Enqueue(target.Collector);
            }
        }

        private void Flush()
        {
            _last = null;
            while (_touched.TryDequeue(out var collector))
            {
                collector.Send();
            }
        }

        /// <summary>Whether an ack is for another domain or account, whose streams and consumers may have the same names. The short form cannot tell.</summary>
        private bool IsForOthers(ReadOnlySpan<byte> subject, bool isLong) =>
            isLong ? !subject.StartsWith(_ownPlace) : _ownDomain is not null && !api.TakesShortAcks;

        /// <summary>Routes an ack by the stream's mark in its subject, not by the stream's name.</summary>
        private Target Aim(Target named, ReadOnlySpan<byte> token)
        {
            if (StreamMark.Read(token) is not { } mark)
            {
                return token.IsEmpty ? named : named with { Mark = token.ToArray() };
            }

            if (api.SuperCluster is not { } cluster)
            {
                // Another site may have the same domain, or none like this one.
                var own = api.Streams.Account.FindInCatalog(Encoding.UTF8.GetString(named.Stream));
                var isOutOfReach = own is not null && !mark.Fits(own.Created);
                return named with { Mark = token.ToArray(), IsOutOfReach = isOutOfReach, IsOfOtherSite = mark.IsFromOtherThan(api.Site) };
            }

            var home = api.Streams.Account.FindHome(Encoding.UTF8.GetString(named.Stream), mark);
            return named with { Mark = token.ToArray(), Home = home == cluster.Name ? null : home, IsOutOfReach = home is null };
        }

        private Target Find(ReadOnlySpan<byte> stream, ReadOnlySpan<byte> consumer) => new(stream.ToArray(), consumer.ToArray(), _collectors.GetOrAdd(
            (Encoding.UTF8.GetString(stream), Encoding.UTF8.GetString(consumer)), static (key, api) => api.CollectAcks(key.Stream, key.Consumer), api))
        {
            Home = api.SuperCluster is null ? null : api.FindHome(Encoding.UTF8.GetString(stream)),
            Held = api.SuperCluster is null ? null : api.Streams.Account.FindHeld(Encoding.UTF8.GetString(stream)),
        };

        /// <summary>The pull waits for the ack: if it overtook that, it would bring the same message again.</summary>
        private bool AddAndPull(Target target, in ConsumerAck ack, StreamingConnection client, Asked asked, bool isOwn, byte[] request)
        {
            var subject = $"{PullPrefix}{Encoding.UTF8.GetString(target.Stream)}.{Encoding.UTF8.GetString(target.Consumer)}";
            var call = new ApiCall(subject, request, static () => null);
            var pull = () => api._pulls.RunAsync(client, subject, () => api.HandleAsync(call, asked.ReplyTo));
            return target.Collector.Add(
                ack, client, isTaken => _ = !isOwn && isTaken != true ? null : api.AnswerAsync(client, asked.Subject, asked.ReplyTo, pull));
        }

        private bool AddAndConfirm(Target target, in ConsumerAck ack, StreamingConnection client, Asked? asked, bool isOwn, Action? advise)
        {
            return target.Collector.Add(ack, client, OnTaken, isConfirmed: asked is not null);

            void OnTaken(bool? isTaken)
            {
                if (isTaken == true)
                {
                    advise?.Invoke();
                }

                Confirm(client, asked, isOwn || isTaken == true ? isTaken : null);
            }
        }

        /// <summary>Replies to an ack. If the outcome is unknown there is no reply, and the client times out.</summary>
        private void Confirm(StreamingConnection client, Asked? asked, bool? isTaken)
        {
            if (asked is not null && isTaken is { } taken)
            {
                Reply(client, asked, taken ? new ApiReply(default, []) : ApiReply.Status("503"));
            }
        }

        private void Reply(StreamingConnection client, Asked asked, ApiReply answer) =>
            _ = api.AnswerAsync(client, asked.Subject, asked.ReplyTo, () => Task.FromResult<ApiReply?>(answer));

        /// <summary>An ack that asks for a reply.</summary>
        private sealed record Asked(string Subject, string ReplyTo);

        /// <summary>A consumer by the names in its ack subjects, with the collector of its acks.</summary>
        private sealed record Target(byte[] Stream, byte[] Consumer, ConsumerAckCollector Collector)
        {
            public byte[] Mark { get; init; } = [];

            /// <summary>Whether the marked stream is gone, or its cluster cannot be reached.</summary>
            public bool IsOutOfReach { get; init; }

            /// <summary>Whether the mark names another site, whose stream may have the same time of creation.</summary>
            public bool IsOfOtherSite { get; init; }

            /// <summary>The cluster that has the consumer's stream; null for this one.</summary>
            public string? Home { get; init; }

            /// <summary>Keeps the acks back while the stream is handed over to another cluster.</summary>
            public HandoverQueue? Held { get; init; }
        }
    }
}
