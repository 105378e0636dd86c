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

    private static Task<TestServer> StartAsync(TlsOptions tls, OcspMode mode) =>
        TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions { Tls = tls, Ocsp = mode });
}
