using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Clients;

/// <summary>Clients from npm over TLS, on a server that wants a certificate from them.</summary>
[Trait("Features", "A1")]
[Trait("Stage", "extended")]
public sealed class TlsClientTests(TlsClientTests.Server server, NodePrograms programs) : IClassFixture<TlsClientTests.Server>
{
    [Theory]
    [InlineData("requests_over_tls")]
    [InlineData("is_refused_without_a_certificate")]
    [InlineData("streams_over_tls")]
    public async Task A1_Node(string scenario) =>
        await programs.RunAsync("tls.mjs", scenario, (await server.GetAsync()).Port, ("BAYOU_CERTIFICATES", server.Certificates));

    /// <summary>A server that is configured by flags alone.</summary>
    public sealed class Server : RunningServer
    {
        private readonly TestCertificates _certificates = new();

        public string Certificates => Path.GetDirectoryName(_certificates.CaFile)!;

        protected override IReadOnlyList<string> Flags =>
        [
            "--tlsverify", "--tlscert", _certificates.CertificateFile("server"), "--tlskey", _certificates.KeyFile("server"),
            "--tlscacert", _certificates.CaFile,
        ];

        public override async ValueTask DisposeAsync()
        {
            await base.DisposeAsync();
            _certificates.Dispose();
        }
    }
}
