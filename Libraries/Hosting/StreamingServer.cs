using Bayou.Gateway.JetStream;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Gateways;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Silos;
using Bayou.Replication;
using Bayou.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>Starts the silo and brings up the streaming side, and takes both down in the opposite order. Core NATS does not wait for it.</summary>
internal sealed class StreamingServer(
    SiloHost silo,
    ReplicaHost replicas,
    StanGateway gateway,
    GatewayDirectory gateways,
    SiloDeliveries deliveries,
    EncryptionGuard encryption,
    DeniedSessions denied,
    ISiloStore store,
    ServerOptions options,
    Action<string> leave,
    TimeProvider time,
    ILoggerFactory loggers,
    PartitionGuard? partition = null,
    IResponderLease? turn = null,
    JetStreamGateway? jetStream = null,
    RouteMesh? mesh = null,
    ClaimMemory? claims = null) : IHostedLifecycleService, IDisposable
{
    /// <summary>Category of log lines of the streaming server as a whole; its lines begin with <c>STREAM:</c>.</summary>
    public const string LogCategory = "Bayou.Streaming";

    /// <summary>Time for a server that has lost its database to hear that a standby has taken over, and to give way.</summary>
    private static readonly TimeSpan GivingWay = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(250);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ILogger _logger = loggers.CreateLogger(LogCategory);
    private TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _following = Task.CompletedTask;
    private Task _telling = Task.CompletedTask;
    private Task _remembering = Task.CompletedTask;
    private Task _judging = Task.CompletedTask;

    private SessionRecovery Recovery => silo.Services.GetRequiredService<SessionRecovery>();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        silo.Replaced += gateways.ForgetAll;
        silo.Replaced += () => Volatile.Read(ref _replaced).TrySetResult();
        if (options.ServesStreaming)
        {
            gateway.Accept();
        }

        if (options.Peers is not null)
        {
            jetStream?.RelayAcks();
        }

        if (options.Peers is { ByRoutes: true })
        {
            jetStream?.RefuseForNow(() => replicas.HasCluster);
        }

        if (options.ServesStreaming && !gateway.SharesClients)
        {
            gateway.Offer();
        }

        return Task.CompletedTask;
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await silo.StartAsync(cancellationToken);
        if (store.Files is { IsDeferred: true })
        {
            ServerLog.StoreDeferred(_logger, options.StoreLocation, options.Streaming.ClusterId);
        }
        else
        {
            ServerLog.StoreOpened(_logger, options.Streaming.Store.ToString().ToUpperInvariant(), options.StoreLocation, options.Streaming.ClusterId);
        }

        if (partition is not null)
        {
            await partition.RequireUniqueAsync(cancellationToken);
        }
        else if (options.ServesStreaming && turn is null && await IsTakenAsync(cancellationToken))
        {
            throw new IOException($"Discovered another streaming server with cluster id {options.Streaming.ClusterId} in the NATS system");
        }

        if (options.ServesStreaming && gateway.SharesClients)
        {
            // Not earlier: this server would have answered its own probe, and taken itself for a duplicate.
            gateway.Offer();
        }

        await replicas.ReadyAsync(cancellationToken);
        await SiloRequests.InsistAsync(time, () => encryption.RequireKeyAsync(cancellationToken), cancellationToken);
        await replicas.LeaveOutLostAsync(cancellationToken);
        await SiloRequests.InsistAsync(time, gateway.RegisterAsync, cancellationToken);
        gateway.Adopt(await SiloRequests.InsistAsync(
            time, () => silo.Services.GetRequiredService<SessionDirectory>().ListAdoptedInboxesAsync(), cancellationToken));
        var (clients, subscriptions) = await SiloRequests.InsistAsync(time, () => Recovery.ResumeAsync(), cancellationToken);
        var channels = replicas.Channels.Count(static channel => channel.Name.Shown == channel.Name.Value);
        if (clients + channels > 0)
        {
            ServerLog.Recovered(_logger, clients, subscriptions, channels);
        }

        deliveries.Start();
        if (replicas.IsRolledBack)
        {
            // Not earlier: a channel needs its deliveries to end a subscription.
            await SiloRequests.InsistAsync(time, () => Recovery.EndRolledBackAsync(), cancellationToken);
            replicas.ConfirmRollback();
        }

        await SiloRequests.InsistAsync(time, () => silo.Services.GetRequiredService<SessionStoreSwitch>().EndEarlierSessionsAsync(), cancellationToken);
        if (claims is not null)
        {
            await claims.RecallAsync(cancellationToken);
            _remembering = claims.FollowAsync(_stopping.Token);
        }

        _following = FollowAsync(_stopping.Token);
        _judging = denied.WatchAsync(_stopping.Token);
        gateway.Serve();
        jetStream?.Serve();
        if (options.Peers is not null)
        {
            mesh?.TakeRelayedAcks();
        }

        partition?.Watch();
        replicas.AcceptLeaders();
        if (jetStream is not null)
        {
            await jetStream.Ready.WaitAsync(cancellationToken);
        }

        _telling = TellStreamsAsync();
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await _following;
        await _telling;
        await _remembering;
        await _judging;
        gateway.StopListening();
        if (jetStream is not null)
        {
            await jetStream.StopAsync();
        }

        await gateway.StopAsync();
        await deliveries.EndAsync();
        await silo.StopAsync(cancellationToken);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _stopping.Dispose();

    /// <summary>Whether another server answers for this cluster id, and goes on doing so.</summary>
    private async Task<bool> IsTakenAsync(CancellationToken cancellation)
    {
        var (start, patience) = (time.GetTimestamp(), store.IsRemote && options.Streaming.FaultToleranceGroup.Length > 0 ? GivingWay : TimeSpan.Zero);
        while (await gateway.IsTakenAsync())
        {
            if (time.GetElapsedTime(start) >= patience)
            {
                return true;
            }

            await Task.Delay(ProbePause, time, cancellation);
        }

        return false;
    }

    /// <summary>Logs the streams that the store has, so that a start on the wrong directory shows. Clients do not wait for the count.</summary>
    private async Task TellStreamsAsync()
    {
        try
        {
            var found = await replicas.CountStreamsAsync().WaitAsync(_stopping.Token);
            if (jetStream is not null || found.Streams > 0)
            {
                var state = jetStream is null ? "off" : options.Gateway.JetStream.Domain is { Length: > 0 } domain ? $"on, in domain {domain}" : "on";
                ServerLog.StreamsFound(loggers.CreateLogger(ServerHost.LogCategory), state, found.Streams, found.Messages);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ReplicaUnavailableException)
        {
            ServerLog.StreamsNotCounted(_logger, exception.Message);
        }
    }

    /// <summary>Resumes the sessions of lost silos, and registers the gateway again whenever this server's silo is replaced.</summary>
    private async Task FollowAsync(CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                using var life = CancellationTokenSource.CreateLinkedTokenSource(stopping);
                var recovery = await SiloRequests.InsistAsync(time, () => Task.FromResult(Recovery), stopping);
                recovery.WatchAsync(life.Token).Ignore();
                await _replaced.Task.WaitAsync(stopping);
                Volatile.Write(ref _replaced, new(TaskCreationOptions.RunContinuationsAsynchronously));
                await life.CancelAsync();
                await SiloRequests.InsistAsync(time, gateway.RegisterAsync, stopping);
                await SiloRequests.InsistAsync(time, () => Recovery.ResumeAsync(), stopping);
            }
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The server stops, and the others resume its sessions.
        }
        catch (Exception exception)
        {
            leave($"Client sessions cannot be resumed: {exception.GetBaseException().Message}");
        }
    }
}
