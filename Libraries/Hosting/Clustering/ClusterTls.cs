using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Transports.Tls;
using Bayou.Links;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Connections.Security;
using OrleansTls = Orleans.Connections.Security.TlsOptions;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Encrypts all traffic between silos with the certificates of the routes, if those are encrypted. Addresses are learnt over routes, so a certificate's signer
/// is checked and its name is not. Every handshake uses the current settings.
/// </summary>
internal static class ClusterTls
{
    /// <summary>TLS for the links between the replicas.</summary>
    public static LinkEncryption ForLinks(ReloadableSettings settings) =>
        new(() => settings.Now.RouteTls!.Accept(), () => settings.Now.RouteTls!.Call(host: null))
        {
            AcceptsPlain = () => !settings.Now.RequiresRouteTls,
            CallsPlain = () => !settings.Now.CallsWithTls,
        };

    /// <summary>Turns on TLS for connections between silos.</summary>
    public static void UseRouteTls(this ISiloBuilder silo, ReloadableSettings settings) =>
        silo.Configure<SiloConnectionOptions>(connections =>
        {
            connections.ConfigureSiloInboundConnection(connection => Accept(connection, settings));
            connections.ConfigureSiloOutboundConnection(connection => Call(connection, settings));
            connections.ConfigureGatewayInboundConnection(connection => Accept(connection, settings));
        });

    /// <summary>Turns on TLS for connections from a gateway to silos.</summary>
    public static void UseRouteTls(this IClientBuilder client) =>
        client.Services.AddOptions<ClientConnectionOptions>().Configure<ReloadableSettings>(static (connections, settings) =>
            connections.ConfigureConnection(connection => Call(connection, settings)));

    private static void Accept(IConnectionBuilder connections, ReloadableSettings settings) => connections.Use(plain =>
    {
        var secure = Secure(connections, plain, builder => builder.UseServerTls(ForOrleans(() => settings.Now.RouteTls!)));
        var time = connections.ApplicationServices.GetRequiredService<TimeProvider>();
        return connection => settings.Now.RequiresRouteTls ? secure(connection) : OptionalTls.SortAsync(connection, secure, plain, time);
    });

    private static void Call(IConnectionBuilder connections, ReloadableSettings settings) => connections.Use(plain =>
    {
        var secure = Secure(connections, plain, builder => builder.UseClientTls(ForOrleans(() => settings.Now.RouteTls!)));
        return connection => (settings.Now.CallsWithTls ? secure : plain)(connection);
    });

    /// <summary>Returns a handler that does the TLS handshake, and then calls <paramref name="next"/>.</summary>
    private static ConnectionDelegate Secure(IConnectionBuilder connections, ConnectionDelegate next, Action<IConnectionBuilder> addTls)
    {
        var builder = new ConnectionBuilder(connections.ApplicationServices);
        addTls(builder);
        return builder.Use(_ => next).Build();
    }

    /// <summary>Copies our handshake options over those that Orleans builds. Orleans insists on a certificate selector all the same.</summary>
    private static OrleansTls ForOrleans(Func<TlsHandshake> handshake) => new()
    {
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        LocalServerCertificateSelector = (_, _) => handshake().Certificate,
        RemoteCertificateValidation = (certificate, chain, errors) => Accepts(handshake(), certificate, chain, errors),
        OnAuthenticateAsServer = (_, options) => Take(handshake().Accept(), (SslServerAuthenticationOptions)options.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, options) => Take(handshake().Call(host: null), (SslClientAuthenticationOptions)options.SslClientAuthenticationOptions),
    };

    private static bool Accepts(TlsHandshake handshake, X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors) =>
        handshake.Call(host: null).RemoteCertificateValidationCallback!(handshake, certificate, chain, errors);

    private static void Take(SslServerAuthenticationOptions from, SslServerAuthenticationOptions to)
    {
        to.ServerCertificateContext = from.ServerCertificateContext;
        to.ServerCertificateSelectionCallback = null;
        to.EnabledSslProtocols = from.EnabledSslProtocols;
        to.CipherSuitesPolicy = from.CipherSuitesPolicy;
        to.CertificateChainPolicy = from.CertificateChainPolicy;
    }

    private static void Take(SslClientAuthenticationOptions from, SslClientAuthenticationOptions to)
    {
        to.TargetHost = from.TargetHost;
        to.ClientCertificateContext = from.ClientCertificateContext;
        to.LocalCertificateSelectionCallback = null;
        to.EnabledSslProtocols = from.EnabledSslProtocols;
        to.CipherSuitesPolicy = from.CipherSuitesPolicy;
        to.CertificateChainPolicy = from.CertificateChainPolicy;
    }
}
