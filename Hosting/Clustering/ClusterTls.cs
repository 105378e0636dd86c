using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway;
using Bayou.Gateway.Tls;
using Bayou.Links;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Connections.Security;
using OrleansTls = Orleans.Connections.Security.TlsOptions;

namespace Bayou.Hosting.Clustering;

/// <summary>
/// Where routes are encrypted, so is everything else between the silos, with the same certificates. Addresses are learnt over routes, so it is who signed a
/// certificate that counts, and not whose name is in it. Every handshake goes by the settings of its time.
/// </summary>
internal static class ClusterTls
{
    /// <summary>For the links between the replicas.</summary>
    public static LinkEncryption ForLinks(CurrentSettings settings) =>
        new(() => settings.Now.RouteTls!.Accept(), () => settings.Now.RouteTls!.Call(host: null));

    /// <summary>For connections between silos.</summary>
    public static void UseRouteTls(this ISiloBuilder silo, CurrentSettings settings) =>
        silo.Configure<SiloConnectionOptions>(connections =>
        {
            var tls = ForOrleans(() => settings.Now.RouteTls!);
            connections.ConfigureSiloInboundConnection(connection => connection.UseServerTls(tls));
            connections.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(tls));
            connections.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(tls));
        });

    /// <summary>For connections from a gateway to silos.</summary>
    public static void UseRouteTls(this IClientBuilder client) =>
        client.Services.AddOptions<ClientConnectionOptions>().Configure<CurrentSettings>(static (connections, settings) =>
        {
            var tls = ForOrleans(() => settings.Now.RouteTls!);
            connections.ConfigureConnection(connection => connection.UseClientTls(tls));
        });

    /// <summary>Orleans builds handshakes of its own; they are made those of ours. It insists on being told of a certificate before.</summary>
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
