using Bayou.Gateway.JetStream;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Starts the streaming side of a gateway once silos can be called, and stops it before the Orleans client stops. Core NATS does not wait for it.
/// </summary>
internal sealed partial class GatewayStreaming(
    StanGateway gateway, EncryptionGuard encryption, IGrainFactory grains, SiloFinder silos, SiloKeys keys, ServerOptions options, Action<string> leave,
    ILoggerFactory loggers, TimeProvider time, JetStreamGateway? jetStream = null) : ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger = loggers.CreateLogger(StreamingServer.LogCategory);
    private readonly CancellationTokenSource _stopping = new();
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

    public void Dispose() => _stopping.Dispose();

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        await SiloRequests.InsistAsync(time, () => encryption.RequireKeyAsync(cancellationToken), cancellationToken, OnFailure);
        await SiloRequests.InsistAsync(time, gateway.RegisterAsync, cancellationToken, OnFailure);
        var inboxes = await SiloRequests.InsistAsync(
            time, () => grains.GetGrain<IGatewayRegistryGrain>(0).ListAdoptedInboxesAsync(), cancellationToken, OnFailure);
        gateway.Adopt(inboxes.ToDictionary(static pair => pair.Key, static pair => AckInbox.TryParse(pair.Value, out var inbox)
            ? inbox
            : throw new InvalidDataException($"A session's ack inbox is none: {pair.Value}.")));
        var stopping = _stopping.Token;
        _ = WatchLoop.RunAsync(() => LeaveIfKeyIsOutdatedAsync(stopping), failure => LogKeyNotCompared(_logger, failure), time, stopping);
        gateway.Serve();
        if (jetStream is not null)
        {
            jetStream.Serve();
            await jetStream.Ready.WaitAsync(cancellationToken);
        }
    }

    private async Task StopAsync()
    {
        await _stopping.CancelAsync();
        gateway.StopListening();
        if (jetStream is not null)
        {
            await jetStream.StopAsync();
        }

        await gateway.StopAsync();
    }

    /// <summary>Such a gateway would store messages in plain or under a former key, and could deliver no new ones.</summary>
    private async Task<bool> LeaveIfKeyIsOutdatedAsync(CancellationToken stopping)
    {
        await Task.Delay(CallTimes.Of(time).JobPause, time, stopping);
        if (!keys.AnyDiffers || !await encryption.IsOutdatedAsync())
        {
            return false;
        }

        leave("The cluster has an encryption key in force that this gateway lacks. Start the gateway with that key");
        return true;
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

    [LoggerMessage(5125, LogLevel.Warning, "A server has another encryption key than this gateway, and asking the cluster which is in force failed, retrying")]
    private static partial void LogKeyNotCompared(ILogger logger, Exception exception);
}
