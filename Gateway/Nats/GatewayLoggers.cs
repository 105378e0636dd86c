using Bayou.Gateway.Clients;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.SystemServices.Claims;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.WebSockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway;

/// <summary>Fixes the log categories that do not follow the namespace of their class. Operators filter by them, so they stay when a class moves.</summary>
internal static class GatewayLoggers
{
    public static void Add(IServiceCollection services)
    {
        Add<ClaimsService>(services, "Bayou.Gateway.Operators.ClaimsService");
        Add<ClientConnection>(services, "Bayou.Gateway.Connections.ClientConnection");
        Add<RevocationWatch>(services, "Bayou.Gateway.Tls.RevocationWatch");
        Add<RouteMesh>(services, "Bayou.Gateway.Routes.RouteMesh");
        Add<ThrottledListener>(services, "Bayou.Gateway.PatientListener");
        Add<WebSocketUpgrade>(services, "Bayou.Gateway.WebSockets.WebSocketUpgrade");
    }

    private static void Add<T>(IServiceCollection services, string category) =>
        services.TryAddSingleton<ILogger<T>>(provider => new NamedLogger<T>(provider.GetRequiredService<ILoggerFactory>().CreateLogger(category)));

    private sealed class NamedLogger<T>(ILogger named) : ILogger<T>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => named.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => named.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            named.Log(logLevel, eventId, state, exception, formatter);
    }
}
