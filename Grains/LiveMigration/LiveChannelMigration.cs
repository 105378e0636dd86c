using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Replicas;
using Bayou.Import;
using Bayou.Import.RunningServer;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Keeps the copies of another server's channels up to date. Every silo copies the channels that it leads, so a new leader goes on behind the last message that
/// is here. Checks for work once a second.
/// </summary>
public sealed partial class LiveChannelMigration(
    ReplicaHost host, StreamingOptions streaming, TimeProvider time, ILogger<LiveChannelMigration> logger, PayloadCipher? cipher = null) : BackgroundService
{
    /// <summary>Prefix of client ids on the other server.</summary>
    internal const string ClientPrefix = "bayou-mirror-";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly MirrorOptions _options = streaming.Mirror!;
    private readonly SourceMonitor? _monitor = streaming.Mirror!.Monitoring is { } address ? new SourceMonitor(address) : null;
    private readonly Dictionary<GroupId, Running> _copies = [];

    /// <summary>The wanted channels of the other server; without its monitoring, the channels that the configuration names.</summary>
    private readonly HashSet<string> _names = streaming.Mirror!.Monitoring is null ? [.. streaming.Mirror!.Channels] : [];

    private readonly HashSet<string> _finished = [];

    /// <summary>The last problem of each channel, or of the other server under an empty name, so that each problem is logged once.</summary>
    private readonly Dictionary<string, string> _troubles = new(StringComparer.Ordinal);

    private SourceSession? _session;

    public override void Dispose()
    {
        _monitor?.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await host.Registry.Encryption.Settled.WaitAsync(stoppingToken);
            while (true)
            {
                await Task.Delay(Pause, time, stoppingToken);
                if (host.IsFormed)
                {
                    await TryAsync("", () => FollowAsync(stoppingToken));
                }
            }
        }
        finally
        {
            await EndAsync(static _ => true);
            await DisconnectAsync();
        }
    }

    private async Task FollowAsync(CancellationToken stopping)
    {
        await EndAsync(static copy => copy.IsOver);
        await Task.WhenAll(host.Channels.Where(IsNew).Select(channel => TryAsync(channel.Name.Value, () => channel.BeginMirrorAsync(1))));
        List<ChannelReplica> due = [.. host.Channels.Where(channel =>
            channel is { IsLeading: true, Mirror: MirrorStage.Copying, Stream: null } && !_copies.ContainsKey(channel.Group))];
        if (due.Count > 0 || _copies.Count > 0)
        {
            var session = await ConnectAsync(stopping);
            due.ForEach(channel => _copies.Add(channel.Group, Begin(channel, session, stopping)));
        }
        else
        {
            await DisconnectAsync();
        }

        if (_monitor is not null)
        {
            _names.UnionWith((await _monitor.ListChannelsAsync(stopping)).Where(_options.Includes));
        }

        // A channel whose mirror was finished must not become a mirror again after it is deleted.
        _finished.UnionWith(host.Channels.Where(static channel => channel.Mirror == MirrorStage.Finished).Select(static channel => channel.Name.Value));
        foreach (var name in _names.Where(name => !_finished.Contains(name) && host.Registry.PlacementOf(new ChannelName(name)) is null))
        {
            await TryAsync(name, () => CreateAsync(name));
        }
    }

    /// <summary>Whether this silo has to turn the channel into a mirror: it is not one yet, and this silo leads it or no leader is known.</summary>
    private bool IsNew(ChannelReplica channel) => channel.Mirror == MirrorStage.None
        && _names.Contains(channel.Name.Value) && (channel.IsLeading || channel.LeaderName is null);

    private async Task CreateAsync(string name)
    {
        var created = await host.Metadata.CreateChannelAsync(name, streaming.MaxChannels, host.Services.Options.Replicas);
        if (created.Error is { } error)
        {
            throw new SourceException($"it cannot be created here: {error}");
        }
    }

    private Running Begin(ChannelReplica channel, SourceSession session, CancellationToken stopping)
    {
        var end = CancellationTokenSource.CreateLinkedTokenSource(session.Ended, stopping);
        var copy = new ChannelCopy(channel, session, cipher, sequence => LogReplyLost(sequence, channel.Name.Value));
        return new Running(channel, end, TryAsync(channel.Name.Value, () => copy.RunAsync(end.Token)));
    }

    private async Task EndAsync(Predicate<Running> isMeant)
    {
        foreach (var copy in _copies.Values.Where(copy => isMeant(copy)).ToList())
        {
            await copy.End.CancelAsync();
            await copy.Task;
            copy.End.Dispose();
            _copies.Remove(copy.Channel.Group);
        }
    }

    /// <summary>Returns the current session if the other server still knows it, or else a new one.</summary>
    private async Task<SourceSession> ConnectAsync(CancellationToken stopping)
    {
        if (_session is not null)
        {
            try
            {
                await _session.PingAsync();
                return _session;
            }
            catch (SourceException)
            {
                await DisconnectAsync();
            }
        }

        var client = $"{ClientPrefix}{host.Services.Store.Identity.Silo:N}";
        return _session = await SourceSession.ConnectAsync(_options.Servers, streaming.MirroredClusterId, client, stopping);
    }

    private async Task DisconnectAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync();
        }
    }

    /// <summary>Runs an action and logs its failure; the next round retries it.</summary>
    private async Task TryAsync(string channel, Func<Task> act)
    {
        try
        {
            await act();
            Note(channel, "");
        }
        catch (OperationCanceledException)
        {
            // The copy was cancelled, or its session has ended.
        }
        catch (ReplicaUnavailableException exception) when (exception.Reason is not (ReplicaUnavailability.OutOfOrder or ReplicaUnavailability.DiskNearlyFull))
        {
            // Another silo leads now, or will soon.
        }
        catch (Exception exception)
        {
            Note(channel, exception is SourceException or ReplicaUnavailableException ? exception.Message : exception.ToString());
        }
    }

    private void Note(string channel, string trouble)
    {
        lock (_troubles)
        {
            if (_troubles.GetValueOrDefault(channel, "") == trouble)
            {
                return;
            }

            _troubles[channel] = trouble;
        }

        if (trouble.Length == 0)
        {
            LogWell(_options.Servers[0].Host);
        }
        else if (channel.Length == 0)
        {
            LogTrouble(trouble);
        }
        else
        {
            LogChannelTrouble(channel, trouble);
        }
    }

    [LoggerMessage(2401, LogLevel.Warning, "Mirror failed, retrying: {Trouble}")]
    private partial void LogTrouble(string trouble);

    [LoggerMessage(2402, LogLevel.Warning, "Mirror of channel \"{Channel}\" failed, retrying: {Trouble}")]
    private partial void LogChannelTrouble(string channel, string trouble);

    [LoggerMessage(2409, LogLevel.Warning, "Message {Sequence} of channel \"{Channel}\" was copied without its reply subject of more than 65535 bytes")]
    private partial void LogReplyLost(ulong sequence, string channel);

    [LoggerMessage(2403, LogLevel.Information, "Mirror of {Host} resumed")]
    private partial void LogWell(string host);

    /// <summary>A running copy of a channel.</summary>
    private sealed record Running(ChannelReplica Channel, CancellationTokenSource End, Task Task)
    {
        public bool IsOver => Task.IsCompleted || !Channel.IsLeading || Channel.IsEnded || Channel.Mirror == MirrorStage.Finished;
    }
}
