using Bayou.Gateway.JetStream;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Starts the streaming side of a gateway once silos can be called, and stops it before the Orleans client stops. Core NATS does not wait for it.
/// </summary>
internal sealed class GatewayStreaming(
    StanGateway gateway, EncryptionGuard encryption, IGrainFactory grains, SiloFinder silos, ServerOptions options, ILoggerFactory loggers,
    TimeProvider time, JetStreamGateway? jetStream = null) : ILifecycleParticipant<IClusterClientLifecycle>
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger = loggers.CreateLogger(StreamingServer.LogCategory);
    private volatile string _trouble = "none has answered yet";

    public void Participate(IClusterClientLifecycle lifecycle)
    {
        if (options.ServesStreaming)
        {
            gateway.Accept();
            gateway.Offer();
        }

        _ = ReportWaitingAsync();
        lifecycle.Subscribe(nameof(GatewayStreaming), ServiceLifecycleStage.Active, StartAsync, _ => StopAsync());
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        await SiloRequests.InsistAsync(time, () => encryption.RequireKeyAsync(cancellationToken), cancellationToken, OnFailure);
        await SiloRequests.InsistAsync(time, gateway.RegisterAsync, cancellationToken, OnFailure);
        var inboxes = await SiloRequests.InsistAsync(
            time, () => grains.GetGrain<IGatewayRegistryGrain>(0).ListAdoptedInboxesAsync(), cancellationToken, OnFailure);
        gateway.Adopt(inboxes.ToDictionary(static pair => pair.Key, static pair => AckInbox.TryParse(pair.Value, out var inbox)
            ? inbox
            : throw new InvalidDataException($"A session's ack inbox is none: {pair.Value}.")));
        gateway.Serve();
        if (jetStream is not null)
        {
            jetStream.Serve();
            await jetStream.Ready.WaitAsync(cancellationToken);
        }
    }

    private async Task StopAsync()
    {
        gateway.StopListening();
        if (jetStream is not null)
        {
            await jetStream.StopAsync();
        }

        await gateway.StopAsync();
    }

    private void OnFailure(Exception exception) => _trouble = exception.Message;

    /// <summary>
    /// Logs periodically that the gateway still waits for silos, since it waits without limit for those that are starting or unknown to the routes.
    /// </summary>
    private async Task ReportWaitingAsync()
    {
        using var timer = new PeriodicTimer(ReportInterval, time);
        while (await timer.WaitForNextTickAsync() && !gateway.HasServed)
        {
            ServerLog.WaitsForSilos(_logger, options.Streaming.ClusterId, silos.ToString(), _trouble);
        }
    }
}
