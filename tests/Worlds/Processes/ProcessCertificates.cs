using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Bayou.TestKit;
using Bayou.Workloads.Stages;

namespace Bayou.Worlds.Processes;

/// <summary>Certificates for 127.0.0.1 in a temporary folder, and the TLS of .NET for the clients of a world.</summary>
internal sealed class ProcessCertificates : ICertificates, IDisposable
{
    private const string ServerName = "node";
    private const string ClientName = "client";

    private readonly TestCertificates _files = new();
    private readonly X509Certificate2 _client;

    public ProcessCertificates() => _client = _files.Load(ClientName);

    public string AuthorityFile => _files.CaFile;

    public (string CertificateFile, string KeyFile) Server => (_files.CertificateFile(ServerName), _files.KeyFile(ServerName));

    public (string CertificateFile, string KeyFile) Client => (_files.CertificateFile(ClientName), _files.KeyFile(ClientName));

    public async Task<ClientStream> HandshakeAsync(ClientStream plain, IMachine machine, CancellationToken cancellation)
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.Add(_files.Authority);
        var options = new SslClientAuthenticationOptions { TargetHost = machine.Host, CertificateChainPolicy = trust, ClientCertificates = [_client] };
        var encrypted = new SslStream(plain.Bytes);
        try
        {
            await encrypted.AuthenticateAsClientAsync(options, cancellation);
            return plain with { Bytes = encrypted };
        }
        catch (AuthenticationException refusal)
        {
            await encrypted.DisposeAsync();
            throw new IOException($"TLS with {machine.Name}: {refusal.Message}", refusal);
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _files.Dispose();
    }
}
