using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Hosting;

namespace Bayou.Grains.Jobs;

/// <summary>
/// A service that runs jobs for what this silo leads. It begins when the server has started and its key is checked. It reads its list again when channels
/// change or get their leader here.
/// </summary>
public abstract class LeaderJobs(ReplicaHost host, IHostApplicationLifetime application) : BackgroundService
{
    /// <summary>The time that a stopping server waits for jobs. A job may be in a call that cannot be cancelled, and none has anything to save.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromMilliseconds(500);

    private JobSupervisor? _supervisor;

    private protected ReplicaHost Host => host;

    private protected TimeProvider Time => host.Services.Time;

    /// <summary>Makes a supervisor for jobs that last only as long as one try of another job, as those that share its connection.</summary>
    private protected JobSupervisor CreateSupervisor() => new(host.Jobs, Time, host.Services.Random);

    /// <summary>Lists the jobs that this silo is to run now. Never called twice at a time.</summary>
    private protected abstract IEnumerable<Job> ListJobs();

    /// <summary>The replica of a stream, if this silo leads it and its worker has these settings. For <see cref="ListJobs"/>.</summary>
    private protected ChannelReplica? FindLed(StreamSettings stream)
    {
        if (host.FindChannel(new ChannelName(StreamChannels.ChannelOf(stream))) is not { IsLeading: true, IsEnded: false } channel)
        {
            return null;
        }

        if (channel.Stream?.Version == stream.Version)
        {
            return channel;
        }

        // The worker gets the settings in a moment, and gives no signal then.
        _supervisor?.Wake();
        return null;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // End the jobs before the silo stops, because the silo waits for calls that are under way.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        var supervising = SuperviseAsync(end.Token);
        await Task.WhenAny(supervising, Task.Delay(Timeout.InfiniteTimeSpan, Time, stoppingToken));
        if (await Task.WhenAny(supervising, Task.Delay(StopTime, Time, CancellationToken.None)) == supervising)
        {
            await supervising;
        }
    }

    private async Task SuperviseAsync(CancellationToken end)
    {
        var started = Task.WhenAny(Task.Delay(Timeout.InfiniteTimeSpan, Time, application.ApplicationStarted));
        await Task.WhenAll(started, host.Registry.Encryption.Settled).WaitAsync(end);
        var supervisor = _supervisor = CreateSupervisor();
        host.ChannelLed += OnLed;
        try
        {
            await supervisor.RunAsync(() => host.IsFormed ? ListJobs() : [], () => host.Registry.Changed, end);
        }
        finally
        {
            host.ChannelLed -= OnLed;
        }

        void OnLed(ChannelReplica channel) => supervisor.Wake();
    }
}
