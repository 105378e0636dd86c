using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Reloading;
using Bayou.TestKit;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>tls { }</c> and its flags.</summary>
[Trait("Features", "F4")]
public sealed class TlsConfigTests(TestCertificates certificates) : IClassFixture<TestCertificates>
{
    private string Files => $"cert_file: '{certificates.CertificateFile("server")}', key_file: '{certificates.KeyFile("server")}'";

    [Fact]
    public void WithoutABlock_ThereIsNoTls() => Assert.Null(Options("port: 4222").Gateway.Tls);

    [Fact]
    public void EveryKey_SetsItsOption()
    {
        string pinned = new('a', 64);
        var tls = Options(
            $"tls {{ {Files}, ca_file: '{certificates.CaFile}', verify: true, timeout: 1.5, min_version: '1.3', cipher_suites: [ TLS_AES_128_GCM_SHA256 ], "
                + $"pinned_certs: [ '{pinned}' ] }}")
            .Gateway.Tls!;
        Assert.Equal(certificates.CertificateFile("server"), tls.CertificateFile);
        Assert.Equal(certificates.KeyFile("server"), tls.KeyFile);
        Assert.Equal(certificates.CaFile, tls.CaFile);
        Assert.True(tls.VerifyClients);
        Assert.Equal(TimeSpan.FromSeconds(1.5), tls.Timeout);
        Assert.Equal(SslProtocols.Tls13, tls.Versions);
        Assert.Equal([TlsCipherSuite.TLS_AES_128_GCM_SHA256], tls.CipherSuites);
        Assert.Equal([pinned], tls.PinnedKeys);
    }

    [Fact]
    public void MoreCertificates_StandBesideTheOneOrAlone()
    {
        CertificateFiles node = new(certificates.CertificateFile("node"), certificates.KeyFile("node"));
        var certs = $"certs: [ {{ cert_file: '{node.CertificateFile}', key_file: '{node.KeyFile}' }} ]";
        Assert.Equal([node], Options($"tls {{ {certs} }}").Gateway.Tls!.MoreCertificates);
        Assert.Equal([node], Options($"tls {{ {Files}, {certs} }}").Gateway.Tls!.MoreCertificates);
        Assert.Equal(["tls = enabled"], ReloadPlan.Of(Options($"tls {{ {Files} }}"), Options($"tls {{ {Files}, {certs}, connection_rate_limit: 5 }}")).Changes);
    }

    [Fact]
    public void MonitoringPages_HaveOnePort_WithOrWithoutTls()
    {
        var gateway = Options($"tls {{ {Files} }}\nhttps: '127.0.0.1:8443'").Gateway;
        Assert.Equal((8443, IPAddress.Loopback, true), (gateway.MonitoringPort, gateway.MonitoringHost, gateway.IsMonitoringEncrypted));
        gateway = Options($"tls {{ {Files} }}\nhttps: '127.0.0.1:8443'\nhttp_port: 8222").Gateway;
        Assert.Equal((8222, null, false), (gateway.MonitoringPort, gateway.MonitoringHost, gateway.IsMonitoringEncrypted));
        Assert.Null(Options("https_port: 8443").Gateway.MonitoringPort);
    }

    [Theory]
    [InlineData("tls { cipher_suites: [ TLS_RSA_WITH_AES_128_CBC_SHA ], FILES }", "tls.cipher_suites has TLS_RSA_WITH_AES_128_CBC_SHA, which is insecure")]
    [InlineData("tls { curve_preferences: [ CurveP257 ], FILES }", "unknown curve \"CurveP257\" in curve_preferences: there are CurveP256, ")]
    [InlineData("tls { insecure: true, FILES }", "tls.insecure has no effect: certificates of servers that are called")]
    [InlineData("tls { cert_store: WindowsCurrentUser, FILES }", "tls.cert_store has no effect beside certificates in files")]
    [InlineData("tls { FILES }, ocsp { mode: always }", "the certificate \"CN=server\" of tls names no OCSP responder, so ocsp has no effect on it")]
    [InlineData("ocsp { url: \"http://127.0.0.1\" }", "ocsp.url has no effect: the responder is asked that each certificate names")]
    [InlineData("https_port: 8443", "https_port has no effect without tls")]
    [InlineData("https: 8443, http_port: 8222, tls { FILES }", "https_port has no effect beside http_port")]
    public void WhatIsTakenButNotDone_IsAWarningWithItsCause(string text, string warning)
    {
        var result = LoadText(text.Replace("FILES", Files, StringComparison.Ordinal));
        Valid(result);
        Assert.Contains(warning, Assert.Single(result.Warnings), StringComparison.Ordinal);
        Assert.StartsWith("bayou.conf:1:", result.Warnings[0], StringComparison.Ordinal);
    }

    [Fact]
    public void InsecureCipherSuites_AreNoWarningWhereTheyAreAllowed() => Assert.Empty(
        LoadText($"tls {{ cipher_suites: [ TLS_RSA_WITH_AES_128_CBC_SHA ], allow_insecure_cipher_suites: true, {Files} }}").Warnings);

    [Fact]
    public void TimeoutOfZero_IsTheDefault() => Assert.Equal(TimeSpan.FromSeconds(2), Options($"tls {{ {Files}, timeout: 0 }}").Gateway.Tls!.Timeout);

    [Fact]
    public void Flags_AreTheSameSettings()
    {
        string[] flags = ["--tlscert", certificates.CertificateFile("server"), "--tlskey", certificates.KeyFile("server"), "--tlscacert", certificates.CaFile];
        Assert.Null(Options("", ["--tls=false"]).Gateway.Tls);
        Assert.Equal(TimeSpan.FromSeconds(3), Options("", flags).Gateway.AuthTimeout);
        Assert.False(Options("", [.. flags, "--tls"]).Gateway.Tls!.VerifyClients);
        Assert.True(Options("", [.. flags, "--tlsverify"]).Gateway.Tls!.VerifyClients);
        Assert.True(Options("", ["--tlsverify", "--tls", .. flags]).Gateway.Tls!.VerifyClients);
        Assert.False(Options("tls { verify: true }", [.. flags, "--tlsverify=false"]).Gateway.Tls!.VerifyClients);
    }

    [Fact]
    public void BlockOfACluster_IsForItsRoutes()
    {
        var options =
            Options(
                $"cluster {{ port: 1, authorization {{ user: a, password: b }}, tls {{ {Files}, ca_file: '{certificates.CaFile}', timeout: 4 }} }}").Gateway;
        Assert.Null(options.Tls);
        Assert.Equal(certificates.CertificateFile("server"), options.Cluster!.Tls!.CertificateFile);
        Assert.Equal(certificates.CaFile, options.Cluster.Tls.CaFile);
        Assert.Equal(TimeSpan.FromSeconds(5), options.Cluster.AuthTimeout);
    }

    [Theory]
    [InlineData("accept", "prefer", "cluster.tls.mode")]
    [InlineData("accept", "require", "cluster.tls.mode")]
    [InlineData("prefer", "require", null)]
    public void ReloadThatEndsCallsInPlain_RestartsTheServer(string before, string now, string? reason)
    {
        var plan = ReloadPlan.Of(Options(Routes(before)), Options(Routes(now)));
        Assert.Equal((null, reason), (plan.Refusal, plan.RestartReason));

        string Routes(string mode) => $"cluster {{ port: 1, tls {{ {Files}, mode: {mode} }} }}";
    }

    [Fact]
    public void CertificatesOfRoutes_AreReadAgain_AndANewBlockRestartsTheServer()
    {
        string Routes(string name, string more = "") =>
            $"cluster {{ port: 1, tls {{ cert_file: '{certificates.CertificateFile(name)}', key_file: '{certificates.KeyFile(name)}' {more} }} }}";
        var plan = ReloadPlan.Of(Options(Routes("server")), Options(Routes("renewed", ", min_version: '1.3'")));
        Assert.Null(plan.Refusal);
        Assert.Equal(["cluster tls = enabled"], plan.Changes);
        Assert.Equal(["cluster tls = enabled"], ReloadPlan.Of(Options(Routes("server")), Options(Routes("server", ", timeout: 3"))).Changes.TakeLast(1));
        Assert.Equal("cluster.tls", ReloadPlan.Of(Options("cluster { port: 1 }"), Options(Routes("server"))).RestartReason);
    }

    [Theory]
    [InlineData("tls { verify: true }", "tls.cert_file is missing", "tls.key_file is missing")]
    [InlineData("tls { }", "tls.cert_file is missing", "tls.key_file is missing")]
    [InlineData("tls { handshake_first: true }", "tls.cert_file is missing", "tls.key_file is missing")]
    [InlineData("tls { certs: [ { cert_file: a, key_file: b } ] }", "error parsing X509 certificate/key pair: ")]
    [InlineData("tls { certs: [ { cert_file: a } ], FILES }", "each block of certs needs a cert_file and a key_file", "error parsing X509")]
    [InlineData("tls { certs: a, FILES }", "certs must be a list of blocks, not \"a\"")]
    [InlineData("tls { cert_file: a }", "tls.key_file is missing")]
    [InlineData("tls { cert_file: no-such-file, key_file: b }", "error parsing X509 certificate/key pair: ")]
    [InlineData("tls { timeout: -0.5, FILES }", "tls.timeout must be above zero, not -500ms")]
    [InlineData("tls { cipher_suites: [ TLS_NONE, '7' ], FILES }", "unknown cipher suite \"TLS_NONE\"", "unknown cipher suite \"7\"")]
    [InlineData("tls { min_version: '1.1', FILES }", "min_version must be \"1.2\" or \"1.3\", not \"1.1\"")]
    [InlineData("tls { pinned_certs: [ abc ], FILES }", "pinned_certs must be SHA-256 sums of public keys, 64 hexadecimal digits each, not \"abc\"")]
    [InlineData("tls { ca_file: KEY, FILES }", "failed to parse root ca certificate: ")]
    [InlineData("tls { cert_file: CERT, key_file: OTHER }", "error parsing X509 certificate/key pair: ")]
    [InlineData("cluster { port: 1, tls { } }", "cluster.tls.cert_file is missing", "cluster.tls.key_file is missing")]
    [InlineData("tls { verify_cert_and_check_known_urls: true, FILES }", "tls.verify_cert_and_check_known_urls is not supported")]
    [InlineData("tls { cert_store: WindowsCurrentUser, cert_match: a }", "tls.cert_store is for Windows: use cert_file and key_file")]
    [InlineData("tls { cert_store: Windows, FILES }", "cert_store must be WindowsCurrentUser or WindowsLocalMachine, not \"Windows\"")]
    [InlineData("tls { ocsp_peer: true, FILES }", "tls.ocsp_peer needs verify: true")]
    [InlineData("tls { verify: true, ocsp_peer { verify: true, unknown_is_good: true }, FILES }", "ocsp_peer can have unknown_is_good and allow_when_ca")]
    [InlineData("ocsp: maybe", "ocsp must be true, false or a block with mode, not \"maybe\"")]
    [InlineData("no_system_account: true, accounts { $SYS { users: [ { user: a, password: b } ] } }", "no_system_account excludes users in $SYS")]
    [InlineData("cluster { port: 1, tls { timeout: -0.5, FILES } }", "cluster.tls.timeout must be above zero, not -500ms")]
    [InlineData("cluster { port: 1, tls { FILES } }, streaming { cluster { node_id: a, peers: [ b ] } }",
        "cluster.tls needs ca_file or pinned_certs")]
    public void WhatCannotWork_IsAnErrorWithItsPlace(string text, params string[] expected)
    {
        var file = text.Replace("FILES", Files, StringComparison.Ordinal)
            .Replace("KEY", $"'{certificates.KeyFile("server")}'", StringComparison.Ordinal)
            .Replace("CERT", $"'{certificates.CertificateFile("server")}'", StringComparison.Ordinal)
            .Replace("OTHER", $"'{certificates.KeyFile("client")}'", StringComparison.Ordinal);
        string[] errors = [.. Errors(LoadText(file))];
        Assert.Equal(expected.Length, errors.Length);
        Assert.All(expected.Zip(errors), pair => Assert.Contains($"bayou.conf:1:", pair.Second, StringComparison.Ordinal));
        Assert.All(expected.Zip(errors), pair => Assert.Contains(pair.First, pair.Second, StringComparison.Ordinal));
    }
}
