using System.Net;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Pages.Streaming;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Embedded;
using Bayou.Hosting.Logging;
using Bayou.Hosting.Reloading;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NATS.Client.Core;

namespace Bayou.Hosting;

/// <summary>
/// A server that runs inside another application. It has a host of its own, which keeps its services and its Orleans silo apart from the application's. A disk
/// failure ends the process, as with a standalone server, because later answers might be untrue.
/// </summary>
public class BayouServer : IHostedService, IAsyncDisposable
{
    private readonly ILoggerFactory _logging;
    private readonly IReadOnlyList<ServerFeature> _features;
    private ServerOptions _options;
    private LoadResult _loaded;
    private StoreLocation? _place;
    private WebApplication? _server;
    private bool _hasStarted;
    private bool _mayBeKnown = true;

    /// <param name="options">The options of the server.</param>
    /// <param name="loaded">The result of loading the options, with warnings and host configuration.</param>
    /// <param name="logging">The application's logging.</param>
    /// <param name="features">Features added to the library's own.</param>
    internal BayouServer(ServerOptions options, LoadResult loaded, ILoggerFactory logging, IReadOnlyList<ServerFeature> features) =>
        (_options, _loaded, _logging, _features) = (options, loaded, logging, features);

    /// <summary>Where NATS and NATS Streaming clients connect, such as <c>nats://127.0.0.1:4222</c>.</summary>
    /// <exception cref="InvalidOperationException">The server has not started.</exception>
    public Uri Url => Address("nats", Endpoints.Client);

    /// <summary>
    /// Options for the application's own NATS.Net connection: <c>new NatsConnection(server.ClientOptions)</c>. No socket is involved, so it also works where
    /// the port is closed to this machine. If clients have to log in, add credentials: <c>server.ClientOptions with { AuthOpts = ... }</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException">The server has not started.</exception>
    public NatsOpts ClientOptions => new()
    {
        Url = Url.ToString(),
        SocketConnectionFactory = new InProcessConnection.Factory(_server!.Services.GetRequiredService<InProcessClients>()),
    };

    /// <summary>The monitoring pages; null where the server has none.</summary>
    /// <exception cref="InvalidOperationException">The server has not started.</exception>
    public Uri? Monitoring => Endpoints.Monitoring is { } endpoint ? Address(_options.Gateway.IsMonitoringEncrypted ? "https" : "http", endpoint) : null;

    private GatewayEndpoints Endpoints =>
        _server?.Services.GetRequiredService<GatewayEndpoints>() ?? throw new InvalidOperationException("The server has not started.");

    /// <summary>Completes when clients are served.</summary>
    /// <exception cref="IOException">The server cannot listen on its address, or cannot open its store.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ProcessImage.AwaitPredecessor();
        var files = FileBudget.Of(FileDescriptors.Measure()?.MaxCount ?? 0);
        _loaded = StoreChoice.Settle(_loaded);
        _options = _loaded.Options ?? _options;
        _place = StoreLocation.Of(_options, files, DriverIn(_features), _loaded.MayDeferStore);
        if (TakeoverChoice.FindDue(_options, _loaded.NamesDirectory, _place.Notes.Add) is { } found)
        {
            RunningNatsServer.RequireFreePorts(_options);
            var takeover = new StoreTakeover(_options, TakeoverLog.To(_logging.CreateLogger(ServerHost.LogCategory)));
            var missing = new MissingFolders(_options.Streaming.Directory);
            await Task.Run(() => takeover.RunAtStartAsync(found, cancellationToken), cancellationToken);
            _place.NoteTakeover(missing);
        }

        var store = await OpenStoreAsync();
        var options = _options with { Gateway = files.Apply(_options.Gateway, out var tooFew) };
        var source = new ConfigSource(options, files, () => _loaded);
        try
        {
            _server = ServerHost.Build(options, _loaded.Configuration, source, store, Stop, [.. _features, new ServerFeature("Application", Adopt)]);
        }
        catch
        {
            // There is no host that would close the store.
            store.Dispose();
            RemoveUnusedStore(mayBeKnown: false);
            throw;
        }

        _place.Notes.WriteTo(_server.Services.GetRequiredService<ILoggerFactory>().CreateLogger(ServerHost.LogCategory));
        try
        {
            await ServerHost.StartAsync(_server, _loaded.Warnings, tooFew, cancellationToken);
            _hasStarted = true;
        }
        finally
        {
            _mayBeKnown = ServerHost.MayBeKnown(_server, options);
        }
    }

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => _server?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_server is not null)
        {
            await _server.DisposeAsync();
            if (!_hasStarted)
            {
                RemoveUnusedStore(_mayBeKnown);
            }
        }

        _place?.Dispose();
    }

    /// <summary>The first database driver among the features; null if none has one.</summary>
    internal static IDatabaseDriver? DriverIn(IEnumerable<ServerFeature> features) =>
        features.Select(static feature => feature.Databases).FirstOrDefault(static driver => driver is not null);

    private async Task<ISiloStore> OpenStoreAsync()
    {
        try
        {
            return await _place!.OpenAsync(Stop);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Another server may have opened the store in this one's place.
            RemoveUnusedStore(mayBeKnown: exception is StoreInUseException);
            throw;
        }
    }

    private void RemoveUnusedStore(bool mayBeKnown)
    {
        try
        {
            _place!.RemoveIfUnused(mayBeKnown);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            ServerLog.StoreNote(_logging.CreateLogger(ServerHost.LogCategory), $"The new store of the failed start stays: {exception.Message}");
        }
    }

    /// <summary>Leaves signals to the application and forwards the log to it, without the routine lines of libraries.</summary>
    private void Adopt(WebApplicationBuilder builder, ServerOptions options)
    {
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, EmbeddedLifetime>());
        builder.Logging.ClearProviders().AddProvider(new ForwardedLogging(_logging))
            .AddFilter((category, level) => LogCategories.IsOurs(category ?? "") || LogCategories.IsEnabled(category ?? "", level, options.Logging));
    }

    private static Uri Address(string scheme, IPEndPoint endpoint)
    {
        var isAny = endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any);
        return new($"{scheme}://{(isAny ? "127.0.0.1" : endpoint.Address)}:{endpoint.Port}");
    }

    private static void Stop(Exception reason) => Environment.FailFast(reason.Message, reason);
}
