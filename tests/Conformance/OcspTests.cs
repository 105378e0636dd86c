using System.Globalization;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Statements of authorities about certificates: the server's, and those of clients.</summary>
[Trait("Features", "F4")]
public sealed class OcspTests : IAsyncLifetime
{
    private const string Plain = "CONNECT {\"verbose\":false}\r\n";
    private const string Asking = "ocsp_peer { verify: true, ca_timeout: 30 }";

    private OcspResponder _responder = null!;

    private TlsOptions Tls => new()
    {
        CertificateFile = _responder.Certificates.CertificateFile("server"),
        KeyFile = _responder.Certificates.KeyFile("server"),
        CaFile = _responder.Certificates.CaFile,
    };

    public async ValueTask InitializeAsync() => _responder = await OcspResponder.StartAsync();

    public ValueTask DisposeAsync() => _responder.DisposeAsync();

    [Theory]
    [InlineData(OcspMode.Auto)]
    [InlineData(OcspMode.Always)]
    public async Task CertificateOfTheServer_ComesWithTheAnswerOfItsAuthority(OcspMode mode)
    {
        await using var server = await StartAsync(Tls with { HandshakeFirst = Timeout.InfiniteTimeSpan }, mode);
        string shown;
        do
        {
            // The first clients may come before the answer.
            var command = string.Create(CultureInfo.InvariantCulture, $"openssl s_client -status -connect 127.0.0.1:{server.Port} </dev/null");
            shown = await Programs.RunAsync(["sh", "-c", command]);
        }
        while (shown.Contains("OCSP response: no response sent", StringComparison.Ordinal));
        Assert.Contains("Cert Status: good", shown, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WithoutOcsp_NoAuthorityIsAsked()
    {
        await using var server = await StartAsync(Tls with { VerifyClients = true }, OcspMode.Never);
        using var client = await TlsClient.ConnectAsync(server.Port, _responder.Certificates, "client");
        Assert.Equal("", await client.RoundTripAsync(Plain));
        Assert.Equal(0, _responder.QuestionCount);
    }

    [Fact]
    public async Task ServerWhoseCertificateIsRevoked_DoesNotStart()
    {
        _responder.Revoke("server");
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => StartAsync(Tls, OcspMode.Must));
        Assert.Equal("the certificate \"CN=server\" has been revoked by its authority", refusal.Message);
    }

    [Fact]
    public async Task ClientWhoseCertificateIsRevoked_IsRefused_AndUnknownIssuersCauseNoOcspRequest()
    {
        _responder.Revoke("node");
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Tls = Tls with { VerifyClients = true, ChecksRevocation = true } }, log);
        await RefuseAsync(server, "stranger", "comes from an unknown issuer");
        Assert.Equal(0, _responder.QuestionCount);
        await RefuseAsync(server, "node", "the certificate \"CN=node\" has been revoked");
        using var client = await TlsClient.ConnectAsync(server.Port, _responder.Certificates, "client");
        Assert.Equal("", await client.RoundTripAsync(Plain));

        async Task RefuseAsync(TestServer server, string name, string cause)
        {
            await Assert.ThrowsAnyAsync<Exception>(async () =>
            {
                using var refused = await TlsClient.ConnectAsync(server.Port, _responder.Certificates, name);
                await refused.RoundTripAsync(Plain);
            });
            await log.WaitForErrorAsync(cause);
        }
    }

    /// <summary>Only a process runs handshakes on the threads of its sockets. With a single one, the authority's answer needs the same thread.</summary>
    [Fact]
    public async Task ProcessWithOneThreadForSockets_ChecksItsClients()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartProcessAsync(directory, $"tls {{ {FilesOf("server")}, verify: true, {Asking} }}");
        using var client = await TlsClient.ConnectAsync(server.Port, _responder.Certificates, "client");
        Assert.Equal("", await client.RoundTripAsync(Plain));
        Assert.NotEqual(0, _responder.QuestionCount);
    }

    [Fact]
    public async Task ProcessWithOneThreadForSockets_ChecksTheServerThatItCalls()
    {
        using TemporaryDirectory ofHub = new(), ofLeaf = new();
        var port = FreePort.Find();
        await using var hub = await StartProcessAsync(ofHub, $"leafnodes {{ listen: 127.0.0.1:{port}, tls {{ {FilesOf("server")} }} }}");
        await using var leaf =
            await StartProcessAsync(ofLeaf, $"leafnodes {{ remotes: [{{ url: \"tls://127.0.0.1:{port}\", tls {{ {FilesOf("client")}, {Asking} }} }}] }}");
        await leaf.WaitForLogAsync("Leafnode connection created");
        Assert.Equal(1, _responder.QuestionCount);
    }

    private string FilesOf(string name) =>
        $"cert_file: \"{_responder.Certificates.CertificateFile(name)}\", key_file: \"{_responder.Certificates.KeyFile(name)}\", "
        + $"ca_file: \"{_responder.Certificates.CaFile}\", timeout: 60";

    private static async Task<ServerProcess> StartProcessAsync(TemporaryDirectory directory, string settings)
    {
        await File.WriteAllTextAsync(directory.File("bayou.conf"), $"ocsp: false\n{settings}");
        return await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = directory.File("data"),
            Flags = ["-c", directory.File("bayou.conf")],
            Wrapper = ["env", "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT=1"],
        });
    }

    private static Task<TestServer> StartAsync(TlsOptions tls, OcspMode mode) =>
        TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions { Tls = tls, Ocsp = mode });
}
