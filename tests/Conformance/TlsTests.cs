using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Bayou.Conformance;

/// <summary>TLS behind INFO, and clients that do not fit. Both servers have the same certificates.</summary>
[Trait("Features", "F4 A1")]
public sealed class TlsTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    private const string Plain = "CONNECT {\"verbose\":false}\r\n";

    private TlsOptions Tls => new()
    {
        CertificateFile = certificates.CertificateFile("server"),
        KeyFile = certificates.KeyFile("server"),
        CaFile = certificates.CaFile,
        Timeout = TimeSpan.FromSeconds(1),
    };

    private TlsOptions Verifying => Tls with { VerifyClients = true };

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task InfoAsksForTls_AndTheRestIsEncrypted(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Tls);
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Contains("\"tls_required\":true", client.Info, StringComparison.Ordinal);
        Assert.DoesNotContain("tls_verify", client.Info, StringComparison.Ordinal);
        Assert.Equal("MSG a 1 1\r\nx\r\n", await client.RoundTripAsync(Plain + "SUB a 1\r\nPUB a 1\r\nx\r\n"));
        using var http = new HttpClient();
        var connections = await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/connz");
        Assert.Contains("\"tls_version\": \"1.3\"", connections, StringComparison.Ordinal);
        Assert.Contains($"\"tls_cipher_suite\": \"{client.Stream.NegotiatedCipherSuite}\"", connections, StringComparison.Ordinal);
        var page = await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/varz");
        Assert.Contains("\"tls_required\": true", page, StringComparison.Ordinal);
        Assert.Contains("\"tls_timeout\": 1,", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task WithAllowNonTls_TheClientChooses(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { Tls = Tls, AllowNonTls = true });
        using var encrypted = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Contains("\"tls_available\":true", encrypted.Info, StringComparison.Ordinal);
        Assert.DoesNotContain("tls_required", encrypted.Info, StringComparison.Ordinal);
        Assert.Equal("", await encrypted.RoundTripAsync(Plain + "SUB a 1\r\n"));
        using var plain = await server.ConnectAsync();
        Assert.Equal("", await plain.RoundTripAsync(Plain + "PUB a 1\r\nx\r\n"));
        Assert.Equal("MSG a 1 1\r\nx\r\n", await encrypted.RoundTripAsync());
    }

    /// <summary>The server waits a second for the handshake, so that a client on a busy machine begins in time.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(1000)]
    public async Task WithHandshakeFirst_InfoComesBehindIt(int milliseconds)
    {
        await using var server = await StartAsync(ServerKind.Gateway, Tls with { HandshakeFirst = TimeSpan.FromMilliseconds(milliseconds) });
        using var client = await TlsClient.ConnectAsServerAsync(server.Port, certificates, name: null);
        Assert.Contains("\"tls_required\":true", client.Info, StringComparison.Ordinal);
        Assert.Equal("", await client.RoundTripAsync(Plain));
    }

    [Fact]
    public async Task WhoDoesNotBeginInTime_IsToldFirst()
    {
        await using var server = await StartAsync(ServerKind.Gateway, Tls with { HandshakeFirst = TimeSpan.FromMilliseconds(50) });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Equal("", await client.RoundTripAsync(Plain));
    }

    [Fact]
    public async Task TimeoutOfAYear_IsAsGoodAsAnyOther()
    {
        await using var server = await StartAsync(ServerKind.Gateway, Tls with { Timeout = TimeSpan.FromDays(365) });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Equal("", await client.RoundTripAsync(Plain));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task WithVerify_OnlyCertificatesOfTheAuthorityOpenTheDoor(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Verifying);
        using var client = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        Assert.Contains("\"tls_verify\":true", client.Info, StringComparison.Ordinal);
        Assert.Equal("", await client.RoundTripAsync(Plain));

        await RequireRefusalAsync(server, null);
        foreach (var name in (string[])["expired", "stranger", "server"])
        {
            await RequireRefusalAsync(server, name);
        }

        Assert.Equal("", await client.RoundTripAsync());
    }

    [Theory]
    [InlineData(null, "no certificate was sent")]
    [InlineData("expired", "the certificate \"CN=expired\" has expired, or is not valid yet: it is for ")]
    [InlineData("stranger", "the certificate \"CN=stranger\" comes from an unknown issuer, \"CN=Bayou test authority\"")]
    [InlineData("server", "the certificate \"CN=server\" is not meant for this end of a connection")]
    public async Task RefusedCertificate_IsOneLineInTheLogWithTheCause(string? name, string cause)
    {
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Tls = Verifying }, log);
        await RequireRefusalAsync(server, name);
        await log.WaitForErrorAsync($" - TLS handshake error: {cause}");
        Assert.Single(log.Errors);
    }

    [Fact]
    public async Task PinnedKeyOfAnother_IsNamedInTheLog()
    {
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Tls = Verifying with { PinnedKeys = [PinOf("client")] } }, log);
        await RequireRefusalAsync(server, "ann");
        await log.WaitForErrorAsync("TLS handshake error: the key of the certificate \"CN=ann, O=Bayou, DC=test\" is not among pinned_certs");
    }

    /// <summary>A server that has just started may be slower than the timeout of its own route.</summary>
    [Theory]
    [InlineData(0, "TLS handshake error: the other side closed the connection without a reason")]
    [InlineData(2, "TLS handshake timeout")]
    public async Task ClientThatGivesUp_IsNotSaidToHaveRefusedTheCertificate(int seconds, string line)
    {
        var (log, clock) = (new RecordingLog(), new StoppedClock());
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { Tls = Tls with { Timeout = Timeouts.Long } }, log, services => services.AddSingleton<TimeProvider>(clock));
        using var hello = new MemoryStream();
        await using var tls = new SslStream(hello);
        await Assert.ThrowsAsync<IOException>(() => tls.AuthenticateAsClientAsync("localhost"));
        using (var client = await server.ConnectAsync())
        {
            await client.SendAsync(hello.ToArray());
            await client.ReadUntilAsync("\x16\x03");
            clock.Seconds = seconds;
        }

        await log.WaitForErrorAsync(line);
    }

    [Fact]
    public async Task WhoBeginsNoHandshake_IsNamedInTheLog()
    {
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(new GatewayOptions { Tls = Tls }, log);
        using var client = await server.ConnectAsync();
        await client.SendAsync("GET / HTTP/1.1\r\n\r\n");
        await log.WaitForErrorAsync("TLS handshake error: the other side began no handshake");
    }

    /// <summary>The first kind of name counts that belongs to a user, and not what the client calls itself.</summary>
    [Theory]
    [InlineData(ServerKind.Oracle, "ann@bayou.test")]
    [InlineData(ServerKind.Gateway, "ann@bayou.test")]
    [InlineData(ServerKind.Oracle, "spiffe://bayou.test/ann")]
    [InlineData(ServerKind.Gateway, "spiffe://bayou.test/ann")]
    [InlineData(ServerKind.Oracle, "CN=ann, O=Bayou, DC=test")]
    [InlineData(ServerKind.Gateway, "CN=ann, O=Bayou, DC=test")]
    [InlineData(ServerKind.Oracle, "DC=test,CN=ann,O=Bayou")]
    [InlineData(ServerKind.Gateway, "DC=test,CN=ann,O=Bayou")]
    public async Task WithVerifyAndMap_TheCertificateSaysWhichUserItIs(ServerKind kind, string user)
    {
        GatewayUser[] users = [new GatewayUser { Name = "CN=ann" }, new GatewayUser { Name = "eve" }, new GatewayUser { Name = user }];
        await using var server = await StartAsync(kind, Tls with { MapUsers = true }, users);
        using var client = await TlsClient.ConnectAsync(server.Port, certificates, "ann");
        Assert.Contains("\"tls_verify\":true", client.Info, StringComparison.Ordinal);
        Assert.Equal("", await client.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"eve\"}\r\n"));
        using var http = new HttpClient();
        var connections = await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/connz?auth=1");
        Assert.Contains($"\"authorized_user\": \"{user}\"", connections, StringComparison.Ordinal);

        using var nobody = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        await nobody.SendAsync("CONNECT {\"verbose\":false,\"user\":\"eve\"}\r\nPING\r\n");
        Assert.Equal("-ERR 'Authorization Violation'\r\n", await nobody.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task PinnedKey_LetsItsOwnerInAlone(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Verifying with { PinnedKeys = [PinOf("client")] });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        Assert.Equal("", await client.RoundTripAsync(Plain));

        await using var other = await StartAsync(kind, Verifying with { PinnedKeys = [new string('0', 64)] });
        await RequireRefusalAsync(other, "client");
    }

    [Fact]
    public async Task PinnedKey_AsksForACertificateByItself()
    {
        await using var server = await StartAsync(ServerKind.Gateway, Tls with { PinnedKeys = [PinOf("client")] });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates, "client");
        Assert.Contains("\"tls_verify\":true", client.Info, StringComparison.Ordinal);
        Assert.Equal("", await client.RoundTripAsync(Plain));
        await RequireRefusalAsync(server, null);
        await RequireRefusalAsync(server, "expired");
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ClientWithoutAValidHandshake_IsClosed_AndOtherClientsAreUnaffected(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Tls);
        using var neighbour = await TlsClient.ConnectAsync(server.Port, certificates);
        await neighbour.RoundTripAsync(Plain + "SUB secret 1\r\n");
        foreach (var garbage in (string[])[Plain + "PUB secret 1\r\nx\r\n", "\x16\x03\x01\xff\xff" + new string('x', 2_000), "GET / HTTP/1.1\r\n\r\n"])
        {
            using var client = await server.ConnectAsync();
            Assert.Contains("\"tls_required\":true", client.Info, StringComparison.Ordinal);
            await client.TrickleAsync(garbage);
            Assert.DoesNotContain("PONG", await client.ReadToEndAsync(), StringComparison.Ordinal);
        }

        Assert.Equal("", await neighbour.RoundTripAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task HandshakesBeyondTheLimitOfASecond_AreRefusedInTheClear(ServerKind kind)
    {
        const int Limit = 2;
        await using var server = await StartAsync(kind, Tls with { ConnectionRateLimit = Limit });
        var answers = new List<string>();
        while (!answers.Exists(static answer => answer.Length > 0))
        {
            // The handshake of each is counted, whether the client goes on with it or not.
            var clients = await Task.WhenAll(Enumerable.Range(0, 2 * Limit).Select(_ => server.ConnectAsync()));
            foreach (var client in clients)
            {
                using (client)
                {
                    answers.Add(await client.ReadToEndAsync());
                }
            }
        }

        Assert.Equal("-ERR 'Connection throttling is active. Please try again later.'\r\n", answers.First(static answer => answer.Length > 0));
        using var later = await ConnectLaterAsync(server.Port);
        Assert.Equal("", await later.RoundTripAsync(Plain));
    }

    /// <summary>Tries again until the second is over in which too many came. The first ones of the next are let in.</summary>
    private async Task<TlsClient> ConnectLaterAsync(int port)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            try
            {
                return await TlsClient.ConnectAsync(port, certificates);
            }
            catch (Exception exception) when (exception is AuthenticationException or IOException && !timeout.IsCancellationRequested)
            {
                // The answer to a client that is refused is no TLS.
            }
        }
    }

    [Fact]
    public async Task ClientThatAsksForAnotherHost_GetsTheCertificateOfThatHost()
    {
        CertificateFiles elsewhere = new(certificates.CertificateFile("elsewhere"), certificates.KeyFile("elsewhere"));
        await using var server = await StartAsync(ServerKind.Gateway, Tls with { MoreCertificates = [elsewhere] });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Equal("CN=server", client.Stream.RemoteCertificate?.Subject);
        using var other = await TlsClient.ConnectAsync(server.Port, certificates, host: "elsewhere.test");
        Assert.Equal("CN=elsewhere", other.Stream.RemoteCertificate?.Subject);
        Assert.Equal("", await other.RoundTripAsync(Plain));
    }

    [Fact]
    public async Task MonitoringPages_AreEncryptedWithTheSameCertificate_AndNeedNoneOfTheReader()
    {
        await using var server = await TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions { Tls = Verifying, IsMonitoringEncrypted = true });
        using var handler = new SocketsHttpHandler
        {
            SslOptions =
            {
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    CustomTrustStore = { certificates.Authority },
                    RevocationMode = X509RevocationMode.NoCheck,
                },
            },
        };
        using var http = new HttpClient(handler);
        var page = await http.GetStringAsync($"https://localhost:{server.MonitoringPort}/varz");
        Assert.Contains($"\"https_port\": {server.MonitoringPort}", page, StringComparison.Ordinal);
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync($"http://localhost:{server.MonitoringPort}/varz"));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task WhoSaysNothing_IsClosedWithoutAWord(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Tls);
        using var client = await server.ConnectAsync();
        Assert.Equal("", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task WrongPassword_IsRefusedOverTls(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { Tls = Tls, User = "u", Password = "p" });
        using var wrong = await TlsClient.ConnectAsync(server.Port, certificates);
        await wrong.SendAsync("CONNECT {\"user\":\"u\",\"pass\":\"q\"}\r\nPING\r\n");
        Assert.Equal("-ERR 'Authorization Violation'\r\n", await wrong.ReadToEndAsync());
        using var right = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Equal("", await right.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"u\",\"pass\":\"p\"}\r\n"));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task SuitesThatAreListed_AreThoseOfTls12_AndTls13StaysAsItIs(ServerKind kind)
    {
        await using var server = await StartAsync(kind, Tls with { CipherSuites = [TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384] });
        using var client = await TlsClient.ConnectAsync(server.Port, certificates);
        Assert.Equal(SslProtocols.Tls13, client.Stream.SslProtocol);
        Assert.Equal("", await client.RoundTripAsync(Plain));
        using var old = await TlsClient.ConnectAsync(server.Port, certificates, versions: SslProtocols.Tls12);
        Assert.Equal(TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, old.Stream.NegotiatedCipherSuite);
        Assert.Equal("", await old.RoundTripAsync(Plain));
    }

    [Fact]
    public async Task ManyAndLargeMessages_ArriveWhole()
    {
        const int Count = 2_000;
        await using var server = await StartAsync(ServerKind.Gateway, Tls);
        using var reader = await TlsClient.ConnectAsync(server.Port, certificates);
        await reader.RoundTripAsync(Plain + "SUB a 1\r\n");
        string body = new('x', 10_000);
        var reading = reader.ReadRepeatedAsync($"MSG a 1 {body.Length}\r\n{body}\r\n", Count);
        using var writer = await TlsClient.ConnectAsync(server.Port, certificates);
        for (var i = 0; i < Count; i++)
        {
            await writer.SendAsync((i == 0 ? Plain : "") + $"PUB a {body.Length}\r\n{body}\r\n");
        }

        Assert.Equal("", await writer.RoundTripAsync());
        Assert.Equal("", await reading);
    }

    private string PinOf(string name)
    {
        using var certificate = certificates.Load(name);
        return Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));
    }

    private static Task<TestServer> StartAsync(ServerKind kind, TlsOptions tls, params GatewayUser[] users) =>
        TestServer.StartAsync(kind, new GatewayOptions { Tls = tls, Users = users });

    private async Task RequireRefusalAsync(TestServer server, string? name)
    {
        var refusal = await Record.ExceptionAsync(async () =>
        {
            using var client = await TlsClient.ConnectAsync(server.Port, certificates, name);
            await client.RoundTripAsync(Plain);
        });
        Assert.True(refusal is AuthenticationException or IOException, $"{name ?? "no certificate"}: {refusal}");
    }

    /// <summary>Its timers run, but it measures only the time that a test gives it.</summary>
    private sealed class StoppedClock : TimeProvider
    {
        public int Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }
}
