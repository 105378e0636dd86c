using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>The program's own client, against a server with TLS.</summary>
[Trait("Stage", "extended")]
public sealed class CommandTlsTests
{
    [Theory]
    [InlineData("server", true, 0, "Published")]
    [InlineData("server", false, 3, "no authority in")]
    [InlineData("elsewhere", true, 3, "the certificate \"CN=elsewhere\" is not for 127.0.0.1")]
    public async Task Refused_certificate_has_its_reason(string certificate, bool knowsAuthority, int exitCode, string text)
    {
        using var directory = new TemporaryDirectory();
        using var own = new TestCertificates();
        using var foreign = new TestCertificates();

        // On a busy machine the first handshake of a new process takes longer than the usual two seconds.
        var file = directory.File("tls.conf");
        await File.WriteAllTextAsync(
            file, $"tls {{ cert_file: '{own.CertificateFile(certificate)}', key_file: '{own.KeyFile(certificate)}', timeout: 30 }}",
            TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });

        var (found, output) = await Programs.TryAsync(
            [ServerProgram.Path, "pub", "subject", "x", "-s", $"127.0.0.1:{server.Port}", "--tlscacert", (knowsAuthority ? own : foreign).CaFile]);
        Assert.Contains(text, output, StringComparison.Ordinal);
        Assert.Equal(exitCode, found);
    }
}
