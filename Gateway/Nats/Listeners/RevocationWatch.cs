using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>
/// Checks that the server's own certificates are not revoked, if the configuration demands it (<c>ocsp { mode: always }</c> or <c>must</c>). With a revoked
/// certificate the server does not start, and it stops if a certificate is revoked later.
/// </summary>
internal sealed partial class RevocationWatch(
    ReloadableSettings settings, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<RevocationWatch> logger) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromHours(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <exception cref="InvalidDataException">A certificate is revoked.</exception>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        if (await FindRevokedAsync() is { } revoked)
        {
            throw new InvalidDataException($"the certificate \"{revoked.Subject}\" has been revoked by its authority");
        }

        await base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Pause, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (await FindRevokedAsync() is { } revoked)
            {
                LogRevoked(revoked.Subject);
                lifetime.StopApplication();
                return;
            }
        }
    }

    private Task<X509Certificate2?> FindRevokedAsync() =>
        settings.Options.Ocsp is OcspMode.Always or OcspMode.Must ? AskAsync() : Task.FromResult<X509Certificate2?>(null);

    private Task<X509Certificate2?> AskAsync() => Task.Run(() =>
    {
        var now = settings.Now;
        TlsHandshake?[] handshakes = [now.Tls, now.WebSocketTls, now.MqttTls, now.RouteTls, now.LeafTls, now.SuperClusterTls, now.DashboardTls];
        foreach (var (certificate, others) in handshakes.SelectMany(static tls => tls?.Stapled ?? []))
        {
            switch (Revocation.IsRevoked(certificate, others, Timeout))
            {
                case true:
                    return certificate;
                case null:
                    LogNoAnswer(certificate.Subject);
                    break;
            }
        }

        return null;
    });

    [LoggerMessage(1324, LogLevel.Error, "The certificate \"{Subject}\" has been revoked by its authority: the server ends, as ocsp.mode says")]
    private partial void LogRevoked(string subject);

    [LoggerMessage(1325, LogLevel.Warning, "The authority of the certificate \"{Subject}\" does not answer whether it is revoked")]
    private partial void LogNoAnswer(string subject);
}
