using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Import;
using Bayou.Import.RunningServer;
using Bayou.Records.Encryption;
using Bayou.Records.Jobs;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Keeps the copies of another server's channels up to date. Every silo copies the channels that it leads, so a new leader goes on behind the last message that
/// is here.
/// </summary>
public sealed partial class LiveChannelMigration(
    ReplicaHost host, StreamingOptions streaming, IHostApplicationLifetime application, ILogger<LiveChannelMigration> logger, PayloadCipher? cipher = null)
    : LeaderJobs(host, application)
{
    /// <summary>Prefix of client ids on the other server.</summary>
    internal const string ClientPrefix = "bayou-mirror-";

    /// <summary>The place of the jobs that list and create channels. Those that connect and copy have place 0.</summary>
    private const int Preparing = 1;

    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(1);

    private readonly MirrorOptions _options = streaming.Mirror!;
    private readonly SourceMonitor? _monitor = streaming.Mirror!.Monitoring is { } address ? new SourceMonitor(address) : null;

    /// <summary>Channels are created one at a time, so that thousands of them do not flood the metadata.</summary>
    private readonly SemaphoreSlim _creating = new(1);

    /// <summary>A channel that was finished must not become a copy again after it is deleted.</summary>
    private readonly HashSet<string> _finished = new(StringComparer.Ordinal);

    /// <summary>The wanted channels of the other server; without its monitoring, the channels that the configuration names.</summary>
    private volatile string[] _names = streaming.Mirror!.Monitoring is null ? [.. streaming.Mirror!.Channels] : [];

    private IEnumerable<ChannelReplica> LedCopies =>
        Host.Channels.Where(static channel => channel is { IsLeading: true, IsEnded: false, Mirror: MirrorStage.Copying, Stream: null });

    public override void Dispose()
    {
        _monitor?.Dispose();
        _creating.Dispose();
        base.Dispose();
    }

    private protected override IEnumerable<Job> ListJobs()
    {
        if (_monitor is { } monitor)
        {
            yield return new Step(this, JobKey.All, Preparing, (_, end) => ListChannelsAsync(monitor, end));
        }

        if (LedCopies.Any())
        {
            yield return new Step(this, JobKey.All, place: 0, CopyOverOneSessionAsync);
        }

        _finished.UnionWith(Host.Channels.Where(static channel => channel.Mirror == MirrorStage.Finished).Select(static channel => channel.Name.Value));
        foreach (var name in _names.Where(name => (IsMissing(name) && !_finished.Contains(name)) || FindUnmarked(name) is not null))
        {
            yield return new Step(this, name, Preparing, (_, end) => PrepareAsync(name, end));
        }
    }

    private bool IsMissing(string name) => Host.Registry.PlacementOf(new ChannelName(name)) is null;

    /// <summary>The channel, if this silo has to mark it as a copy: it is none yet, and this silo leads it or no leader is known.</summary>
    private ChannelReplica? FindUnmarked(string name) =>
        Host.FindChannel(new ChannelName(name)) is { Mirror: MirrorStage.None } channel && (channel.IsLeading || channel.LeaderName is null) ? channel : null;

    private async Task ListChannelsAsync(SourceMonitor monitor, CancellationToken end) =>
        _names = [.. _names.Union((await monitor.ListChannelsAsync(end)).Where(_options.Includes), StringComparer.Ordinal)];

    /// <summary>Creates a channel and marks it as a copy, as far as this silo can.</summary>
    private async Task PrepareAsync(string name, CancellationToken end)
    {
        if (IsMissing(name))
        {
            await CreateAsync(name, end);
        }

        try
        {
            if (FindUnmarked(name) is { } channel)
            {
                await channel.BeginMirrorAsync(1);
            }
        }
        catch (ReplicaUnavailableException exception) when (exception.Reason == ReplicaUnavailability.OutOfOrder)
        {
            // The channel has messages of its own, which no retry changes.
            throw new SourceException(exception.Message, exception);
        }
    }

    private async Task CreateAsync(string name, CancellationToken end)
    {
        await _creating.WaitAsync(end);
        try
        {
            await Host.PrepareZonesAsync();
            if ((await Host.Metadata.CreateChannelAsync(name, streaming.MaxChannels, Host.Services.Options.Replicas)).Error is { } error)
            {
                throw new SourceException($"it cannot be created here: {error}");
            }
        }
        finally
        {
            _creating.Release();
        }
    }

    /// <summary>Copies the channels that this silo leads, for as long as the other server knows one session.</summary>
    private async Task CopyOverOneSessionAsync(JobStatus status, CancellationToken end)
    {
        var client = $"{ClientPrefix}{Host.Services.Store.Identity.Silo:N}";
        await using var session = await SourceSession.ConnectAsync(_options.Servers, streaming.MirroredClusterId, client, end);
        status.Proceed();
        using var over = CancellationTokenSource.CreateLinkedTokenSource(session.Ended, end);
        var copying = CreateSupervisor().RunAsync(() => LedCopies.Select(channel => new Copy(this, channel, session, cipher)), nextChange: null, over.Token);
        try
        {
            while (!copying.IsCompleted)
            {
                await Task.Delay(PingInterval, Time, over.Token);
                await session.PingAsync();
            }
        }
        catch (Exception exception) when (exception is SourceException or OperationCanceledException)
        {
            // The next try opens another session, and reports it if that fails.
        }
        finally
        {
            await over.CancelAsync();
            await copying;
        }
    }

    private void LogStanding(string channel, string reason)
    {
        if (channel == JobKey.All)
        {
            LogTrouble(reason);
        }
        else
        {
            LogChannelTrouble(channel, reason);
        }
    }

    private void LogResumed() => LogWell(_options.Servers[0].Host);

    [LoggerMessage(2401, LogLevel.Warning, "Mirror failed, retrying: {Trouble}")]
    private partial void LogTrouble(string trouble);

    [LoggerMessage(2402, LogLevel.Warning, "Mirror of channel \"{Channel}\" failed, retrying: {Trouble}")]
    private partial void LogChannelTrouble(string channel, string trouble);

    [LoggerMessage(2409, LogLevel.Warning, "Message {Sequence} of channel \"{Channel}\" was copied without its reply subject of more than 65535 bytes")]
    private partial void LogReplyLost(ulong sequence, string channel);

    [LoggerMessage(2403, LogLevel.Information, "Mirror of {Host} resumed")]
    private partial void LogWell(string host);

    /// <summary>Repeats an action for as long as it is listed.</summary>
    private sealed class Step(LiveChannelMigration migration, string channel, int place, Func<JobStatus, CancellationToken, Task> act)
        : SiloJob(new(JobKind.ChannelMigration, channel, place), version: 0, peer: null)
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            await act(status, end);
            return false;
        }

        public override void LogStanding(string reason) => migration.LogStanding(Key.Stream, reason);

        public override void LogResumed() => migration.LogResumed();
    }

    /// <summary>Copies the messages of one channel.</summary>
    private sealed class Copy(LiveChannelMigration migration, ChannelReplica channel, SourceSession session, PayloadCipher? cipher)
        : ChannelJob(channel, new(JobKind.ChannelMigration, channel.Name.Value), version: 0, peer: null)
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            await new ChannelCopy(Channel, session, cipher, sequence => migration.LogReplyLost(sequence, Key.Stream), status.Proceed).RunAsync(end);
            return false;
        }

        public override void LogStanding(string reason) => migration.LogStanding(Key.Stream, reason);

        public override void LogResumed() => migration.LogResumed();
    }
}
