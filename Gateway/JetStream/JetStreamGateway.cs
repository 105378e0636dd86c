using System.Runtime.CompilerServices;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Monitoring;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream;

/// <summary>JetStream's side of a gateway: stores messages published to streams, and serves the API in each account that has clients.</summary>
public sealed class JetStreamGateway : IDisposable
{
    /// <summary>Bytes that a waiting request costs beside its body.</summary>
    private const int HeldOverheadBytes = 1024;

    /// <summary>Less than the five seconds that clients wait for an answer.</summary>
    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(4);

    private readonly AccountTable _accounts;
    private readonly StreamingService _service;
    private readonly StreamCatalog _catalog;
    private readonly ConditionalWeakTable<Account, JetStreamApi> _apis = [];
    private readonly Func<Account, JetStreamApi> _open;
    private readonly Func<ClusterRequests> _openClusterRequests;
    private readonly ReplicaAdvisories? _advisories;
    private readonly bool _hasStandbys;
    private readonly TimeProvider _time;
    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private long _roomBytes;

    /// <summary>Whether the server's cluster is formed by routes, as one of nats-servers is.</summary>
    private bool _needsCluster;
    private Task _following = Task.CompletedTask;

    internal JetStreamGateway(
        GatewayOptions options, StreamingOptions streaming, ServerIdentity identity, AccountTable accounts, IGrainFactory grains, ChannelClient channels,
        StreamingService service, PublishBacklog backlog, ClientGate gate, TimeProvider time, ILogger<JetStreamGateway> logger, PayloadCipher? cipher,
        CurrentSettings settings, IServerReplicas? replicas, SuperClusterMesh? mesh = null,
        StandingJobs? standing = null)
    {
        var encryption = Encryption = new RecordEncryption(cipher, part => _catalog!.WantLevel(FormatLevels.Of(part)));
        var stored = new StoredMessages(encryption, logger);
        service.Senders.Encryption = encryption;
        var (counts, batches) = (new ApiCounts(), new BatchQuota(options.JetStream.Limits.Batch, time));
        (_accounts, _service, _time, _roomBytes) = (accounts, service, time, streaming.StartBufferBytes);
        var held = new HoldQuota(streaming.StartBufferBytes, time);
        _hasStandbys = streaming.FaultToleranceGroup.Length > 0;
        SuperCluster = mesh is null || _hasStandbys
            ? null
            : new SuperCluster(mesh, accounts, grains, backlog, () => service.IsServing && Ready.IsCompleted, settings, options.JetStream.Domain, time, logger);
        _catalog = new StreamCatalog(accounts, grains, Listen, _hasStandbys ? InterestScope.Cluster : InterestScope.ThisServer, gate, time, logger)
        {
            ExpectAcks = stream => Find(stream.Account).ExpectAcks(stream.Name),
            Senders = service.Senders,
            SuperCluster = SuperCluster,
        };
        SuperCluster?.Publishes.ExpectAcks = _catalog.ExpectAcks;
        _open = account => new JetStreamApi(
            account, _catalog, options, identity, grains, channels, stored, counts, settings, time, logger, replicas, accounts.System, _stopping.Token)
        {
            RequestTimeout = streaming.RequestTimeout,
            Ready = Ready,
            Streams = { Standing = standing },
        };
        Receivers = new AccountReceivers(Find);
        var isAlone = options.Cluster is null && !_hasStandbys;
        var health = new JetStreamHealth(accounts, replicas, () => service.IsServing && _catalog.Known.IsCompleted, () => _needsCluster || isAlone);
        Page = new JetStreamPage(Find, _catalog, grains, replicas, health, settings, streaming, counts, identity, time);
        Administration = new StreamAdministration(accounts, _catalog, Find, time);
        OtherHomes = new OtherHomes(SuperCluster, accounts, account => new MovingStreams(Find(account).Streams, grains, time), grains);
        RemoteStreams = new RemoteStreams(Find, grains, stored, options.JetStream.Domain, time)
        {
            SuperCluster = SuperCluster,
            Options = () => settings.Options,
        };
        _advisories = replicas is null ? null : new ReplicaAdvisories(replicas, accounts, options, identity, time, logger);
        _openClusterRequests = () => new ClusterRequests(Find(accounts.System.Name), Find, grains, replicas, time);
        mesh?.Receiver = SuperCluster is null ? null : new HomeService(SuperCluster, _catalog, accounts, Find, replicas, logger);

        StreamPublisher Listen(StreamSettings stream)
        {
            var key = ChannelKey.Parse(stream.Name);
            var api = Find(key.Account);
            return new StreamPublisher(
                AccountStreams.Shown(stream),
                options.JetStream.Domain,
                acks => new ChannelPublisher(new ChannelName(stream.Channel), channels, backlog, api.Replies, acks, static _ => { }, logger, encryption),
                level => _catalog!.IsKnownToAll(level),
                backlog,
                api.Replies,
                batches,
                api.Advisories,
                streaming.SenderSubjects.Count > 0 ? service.Senders : null)
            {
                Retirement = ForwardOptions.IsOutbox(key.Name) ? new OutboxRetirement(settings, key.Account) : null,
                HasQuota = () => api.Streams.Account.HasByteLimit || settings.Options.JetStream is { MaxFileBytes: > 0 } or { MaxMemoryBytes: > 0 },
                IsWithdrawn = () => api.Streams.Account.AreWithdrawn,
                BrokenRuns = SuperCluster?.Publishes.BrokenRuns,
                Handover = SuperCluster is not { } cluster ? null
                    : (held, (home, in message) => cluster.Publishes.TrySend(home, api.Router, stream.Name, message)),
            };
        }
    }

    /// <summary>Delivers the messages of consumers to JetStream's clients.</summary>
    public IReceiverProtocol Receivers { get; }

    /// <summary>Completes when the cluster's streams are known here, so that messages to their subjects are stored.</summary>
    public Task Ready => _catalog.Known;

    internal SuperCluster? SuperCluster { get; }

    internal StreamCatalog Catalog => _catalog;

    internal JetStreamPage Page { get; }

    /// <summary>The parts of messages that the store hides.</summary>
    internal RecordEncryption Encryption { get; }

    internal IStreamAdministration Administration { get; }

    internal IRemoteStreams RemoteStreams { get; }

    internal IOtherHomes OtherHomes { get; }

    public void Dispose()
    {
        _advisories?.Dispose();
        _catalog.Dispose();
        _stopping.Cancel();
    }

    /// <summary>Passes the acks of this server's clients to another server of the cluster, until this one serves.</summary>
    public void RelayAcks() => _accounts.Serve(account => _service.RelayAcks(account.Router, "$JS.ACK.>"), account => _service.Leave(account.Router));

    /// <summary>Tells clients that JetStream is not available, until it is. For a server that may wait long for its cluster.</summary>
    /// <param name="hasCluster">
    /// Whether the cluster has formed. If so, its other servers may be serving already, so requests wait for this server to start.
    /// </param>
    public void RefuseForNow(Func<bool> hasCluster)
    {
        _needsCluster = true;
        _accounts.Serve(account => Find(account.Name).Refuse(HoldAsync), static _ => { });

        async Task<bool> HoldAsync(int bytes)
        {
            if (hasCluster() && Interlocked.Add(ref _roomBytes, -(bytes + HeldOverheadBytes)) >= 0)
            {
                await _begun.Task.WaitAsync(StartWait, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return _begun.Task.IsCompleted;
        }
    }

    /// <summary>
    /// Begins to take requests and acks, and to store messages published to streams. Call once the grains can be called. Until then this server's own clients
    /// wait at their gate, and clients of a standby get no-responders.
    /// </summary>
    public void Serve()
    {
        var scope = _hasStandbys ? InterestScope.WithStandbys : InterestScope.OwnClients;
        _accounts.Serve(account => Find(account.Name).Offer(_service, scope), account => _service.Leave(account.Router));
        if (_accounts.System != _accounts.Global)
        {
            _openClusterRequests().Offer(_service, _accounts.System.Router, scope);
        }

        _following = SuperCluster is { } cluster ? Task.WhenAll(cluster.FollowAsync(_stopping.Token), FollowLaterAsync(cluster)) : _catalog.FollowAsync();
        _begun.SetResult();
    }

    /// <summary>Stops following the cluster's streams.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        _catalog.Dispose();
        await _following;
    }

    /// <summary>The API of an account, also for MQTT, which keeps its state in streams.</summary>
    internal JetStreamApi Find(string account) => _apis.GetOrAdd(account == ChannelKey.Global ? _accounts.Global : _accounts.GetOrAdd(account), _open);

    /// <summary>The catalog lets clients in, whose publishes to the streams of other clusters would be lost before the stored lists are known.</summary>
    private async Task FollowLaterAsync(SuperCluster cluster)
    {
        await cluster.Loaded.WaitAsync(StartWait, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_stopping.IsCancellationRequested)
        {
            await _catalog.FollowAsync();
        }
    }
}
