using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Transports.Tls;
using Bayou.Links;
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
        new(() => settings.Now.RouteTls!.Accept(), () => settings.Now.RouteTls!.Call(host: null));

    /// <summary>Turns on TLS for connections between silos.</summary>
    public static void UseRouteTls(this ISiloBuilder silo, ReloadableSettings settings) =>
        silo.Configure<SiloConnectionOptions>(connections =>
        {
            var tls = ForOrleans(() => settings.Now.RouteTls!);
            connections.ConfigureSiloInboundConnection(connection => connection.UseServerTls(tls));
            connections.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(tls));
            connections.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(tls));
        });

    /// <summary>Turns on TLS for connections from a gateway to silos.</summary>
    public static void UseRouteTls(this IClientBuilder client) =>
        client.Services.AddOptions<ClientConnectionOptions>().Configure<ReloadableSettings>(static (connections, settings) =>
        {
            var tls = ForOrleans(() => settings.Now.RouteTls!);
            connections.ConfigureConnection(connection => connection.UseClientTls(tls));
        });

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
