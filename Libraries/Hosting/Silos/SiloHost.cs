using System.Data.Common;
using Bayou.Grains.Membership;
using Bayou.Grains.Placement;
using Bayou.Grains.Sessions;
using Bayou.Grains.Shared.Calls;
using Bayou.Hosting.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Silos;

/// <summary>
/// Runs the Orleans silo of this server in a container of its own. A silo that was declared dead can rejoin only as a new silo, so the container is then
/// replaced. Sockets, core NATS, replicas and pages are outside it and keep running.
/// </summary>
internal sealed partial class SiloHost(
    IServiceProvider server, ServerOptions options, IReadOnlyList<ServerFeature> features, Action<string> leave, CurrentSilo current, TimeProvider time,
    ILogger<SiloHost> logger) : IAsyncDisposable
{
    /// <summary>Orleans tells silos at one address apart by the second of their start.</summary>
    private static readonly TimeSpan ShortestLife = TimeSpan.FromSeconds(1.1);

    /// <summary>Longest wait for a dead silo to stop. It has nothing to hand over, so it is abandoned after this.</summary>
    private static readonly TimeSpan DiscardLimit = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private Task<SiloLifetime>? _prepared;
    private volatile SiloLifetime? _active;
    private Task _keeping = Task.CompletedTask;

    /// <summary>Raised when a new silo is active in the place of a dead one. Handlers must not block.</summary>
    public event Action? Replaced;

    /// <summary>The container of the silo.</summary>
    /// <exception cref="SiloUnavailableException">There is no active silo now.</exception>
    public IServiceProvider Services => _active?.Host.Services ?? throw new SiloUnavailableException("This server is not in its cluster now.");

    /// <summary>Starts building the silo in the background, on a processor that is mostly idle while the pages are set up.</summary>
    public void Prepare() => _prepared ??= Task.Run(Build);

    /// <summary>Completes when grains can be called.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        Prepare();
        var first = await _prepared!;

        // Warms up code that the first client would wait for; Orleans leaves a processor idle while it starts.
        var rehearsing = Task.Run(first.Host.Services.GetRequiredService<SessionDirectory>().WarmUp, cancellation);
        await JoinAsync(first, IsPassing, cancellation);
        await rehearsing;
        _keeping = KeepAsync(_stopping.Token);
    }

    public async Task StopAsync(CancellationToken cancellation)
    {
        await _stopping.CancelAsync();
        await _keeping;
        if (_active is { } life)
        {
            await life.Host.StopAsync(cancellation);
        }

        current.End();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _keeping;
        if (_active is { } active)
        {
            await active.DisposeAsync();
        }

        _stopping.Dispose();
    }

    /// <summary>Orleans wraps the driver's exception, which wraps that of the socket.</summary>
    internal static bool IsOfDatabase(Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is DbException)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a first start has failed because of the rest of the cluster or its database, and not of this server.</summary>
    private bool IsPassing(Exception exception) =>
        options.Peers is not null && (exception.GetBaseException().IsFailedCall() || IsOfDatabase(exception));

    private SiloLifetime Build() => new(onFatal => SiloContainer.Build(server, options, features, onFatal), time.GetTimestamp());

    /// <summary>Starts one silo after the other until one is active.</summary>
    private async Task JoinAsync(SiloLifetime life, Func<Exception, bool> isPassing, CancellationToken cancellation)
    {
        while (await TryStartAsync(life, isPassing, cancellation) is { } reason)
        {
            LogNotJoined(reason);
            life = await ReplaceAsync(life, cancellation);
        }

        _active = life;
        current.Begin(life.Host.Services.GetRequiredService<IGrainFactory>());
    }

    /// <summary>Starts a silo. Returns null if it is active, else the reason for the failure.</summary>
    private async Task<string?> TryStartAsync(SiloLifetime life, Func<Exception, bool> isPassing, CancellationToken cancellation)
    {
        try
        {
            if (server.GetService<DeathWatch>() is { } deaths)
            {
                deaths.Own = life.Host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
            }

            current.Membership = life.Host.Services.GetRequiredService<IClusterMembershipService>();
            var starting = life.Host.StartAsync(cancellation);
            starting.Ignore();
            await await Task.WhenAny(starting, life.Ended).WaitAsync(cancellation);
            return life.Ended.IsCompleted ? await life.Ended : null;
        }
        catch (Exception exception) when (!cancellation.IsCancellationRequested && isPassing(exception))
        {
            return exception.GetBaseException().Message;
        }
    }

    private async Task KeepAsync(CancellationToken stopping)
    {
        try
        {
            while (_active is { } life)
            {
                var reason = await life.Ended.WaitAsync(stopping);
                LogDeclaredDead();
                LogReason(reason);
                await JoinAsync(await ReplaceAsync(life, stopping), isPassing: static _ => true, stopping);
                LogBack();
                Replaced?.Invoke();
            }
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The server stops. A silo that was still joining has no grains.
        }
        catch (Exception exception)
        {
            // Without a silo the server would look alive, and answer no request that needs a grain.
            leave($"The server cannot join its cluster again: {exception.GetBaseException().Message}");
        }
    }

    private async Task<SiloLifetime> ReplaceAsync(SiloLifetime life, CancellationToken cancellation)
    {
        _active = null;
        current.End();
        var rest = ShortestLife - time.GetElapsedTime(life.Begun);
        await Task.WhenAny(DiscardAsync(life), Task.Delay(DiscardLimit, time, cancellation));
        await Task.Delay(rest > TimeSpan.Zero ? rest : TimeSpan.Zero, time, cancellation);
        return Build();
    }

    private async Task DiscardAsync(SiloLifetime life)
    {
        try
        {
            // A cancelled token tells Orleans not to wait for its grains.
            await life.Host.StopAsync(new CancellationToken(canceled: true));
        }
        catch (Exception exception)
        {
            // Orleans refuses to stop a silo that was still starting, and reports the steps that it has cut short.
            LogReason(exception.GetBaseException().Message);
        }

        await life.DisposeAsync();
    }

    [LoggerMessage(5110, LogLevel.Warning,
        "Server was declared dead by the other servers, which did not hear it for seconds. It joins them again; clients stay connected, and requests wait")]
    private partial void LogDeclaredDead();

    [LoggerMessage(5111, LogLevel.Information, "Server has joined the other servers again")]
    private partial void LogBack();

    [LoggerMessage(5112, LogLevel.Warning, "Joining the other servers failed, retrying: {Reason}")]
    private partial void LogNotJoined(string reason);

    [LoggerMessage(5113, LogLevel.Debug, "Orleans has ended: {Reason}")]
    private partial void LogReason(string reason);

    /// <summary>One silo, from its start to its end.</summary>
    private sealed class SiloLifetime : IFatalErrorHandler, IAsyncDisposable
    {
        private readonly TaskCompletionSource<string> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SiloLifetime(Func<IFatalErrorHandler, IHost> build, long begun) => (Host, Begun) = (build(this), begun);

        public IHost Host { get; }

        public long Begun { get; }

        /// <summary>Completes with the reason when Orleans cannot go on.</summary>
        public Task<string> Ended => _ended.Task;

        public bool IsUnexpected(Exception exception) => exception is not ThreadAbortException;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
            _ended.TrySetResult(exception?.Message ?? context ?? "no reason given");

        public ValueTask DisposeAsync() => ((IAsyncDisposable)Host).DisposeAsync();
    }
}
