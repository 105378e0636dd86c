using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>
/// The rule for the replicas of the streams that the server makes for itself: those of MQTT, and outboxes. They may be made before the last server has joined,
/// so they grow with the cluster. They never shrink. Every server does this, since the same update does no harm twice.
/// </summary>
internal sealed partial class OwnStreams(
    StreamCatalog catalog, Func<string, JetStreamApi> find, CurrentSettings settings, StandingJobs standing, TimeProvider time,
    IHostApplicationLifetime application, ILogger<OwnStreams> logger) : BackgroundService
{
    private const int UsualReplicas = 3;

    /// <summary>The replicas for such a stream: the configured number, or for 0 one on each member of the cluster, up to three.</summary>
    public static int ReplicasFor(int configured, int serverCount) => configured > 0 ? configured : Math.Min(UsualReplicas, serverCount);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        await catalog.Known.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await new JobSupervisor(standing, time, Chance.Random).RunAsync(ListJobs, nextChange: null, end.Token);
    }

    private IEnumerable<Job> ListJobs()
    {
        var (options, serverCount) = (settings.Options, catalog.ServerCount);
        if (serverCount == 1 || (options.Mqtt.Port is null && !options.Leaves.IsUsed))
        {
            yield break;
        }

        foreach (var stream in catalog.All.Where(stream => stream.Replicas < serverCount && stream.Allows(StreamUse.Change)))
        {
            var key = ChannelKey.Parse(stream.Name);
            var replicas = FindConfigured(options, key, stream) is { } configured ? Math.Min(ReplicasFor(configured, serverCount), serverCount) : 0;
            if (stream.Replicas < replicas && catalog.HasJetStream(key.Account))
            {
                yield return new Growth(find(key.Account), stream, replicas, logger);
            }
        }
    }

    /// <summary>The number of replicas that the settings name for a stream, which may be 0; null if this server does not use the stream for itself.</summary>
    private static int? FindConfigured(GatewayOptions options, ChannelKey key, StreamSettings stream)
    {
        if (ServerStreams.IsOfMqtt(key.Name))
        {
            return options.Mqtt.Port is null ? null : options.Mqtt.StreamReplicas;
        }

        return ForwardOptions.IsOutbox(key.Name)
            ? new OutboxOwners(options.Leaves.Remotes, key.Account).FindOwner(SettingsCodec.ConfigOf(AccountStreams.Shown(stream)))?.Replicas
            : null;
    }

    [LoggerMessage(3270, LogLevel.Information, "Stream {Stream} grows from {Former} to {Replicas} replicas")]
    private static partial void LogGrown(ILogger logger, string stream, int former, int replicas);

    [LoggerMessage(3271, LogLevel.Warning, "Stream {Stream} cannot grow to {Replicas} replicas, retrying: {Reason}")]
    private static partial void LogNotGrown(ILogger logger, string stream, int replicas, string reason);

    /// <summary>Updates one version of a stream as a client would, so that the limits of its account hold.</summary>
    private sealed class Growth(JetStreamApi api, StreamSettings stream, int replicas, ILogger logger)
        : Job(new JobKey(JobKind.Growth, stream.Name), (api, stream.Version, replicas), peer: null)
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            var config = SettingsCodec.ConfigOf(AccountStreams.Shown(stream)) with { Replicas = replicas };
            var answer = await api.RequestAsync($"STREAM.UPDATE.{config.Name}", ApiJson.Write(config)).WaitAsync(end);
            if (!ApiJson.TryRead<RemoteStream>(answer, out var read) || read.Error is not null)
            {
                throw new IOException(read?.Error?.Description ?? "its update got no answer");
            }

            LogGrown(logger, stream.Name, stream.Replicas, replicas);
            return true;
        }

        /// <summary>Each try is an event for the account's audit, and a limit may refuse it for good.</summary>
        public override Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end) => Task.Delay(CallTimes.Of(time).JobPause * 5, time, end);

        /// <summary>Most refusals come from a server that is just joining.</summary>
        public override JobFailure Judge(Exception exception) =>
            exception is IOException || exception.IsFailedCall() ? JobFailure.Passing : base.Judge(exception);

        public override void LogStanding(string reason) => LogNotGrown(logger, stream.Name, replicas, reason);
    }
}
