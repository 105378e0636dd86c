using System.Diagnostics;
using System.Net;
using Xunit;

namespace Bayou.TestKit;

/// <summary>SeaweedFS on ports of the loopback address, with the bucket <c>backups</c>.</summary>
public sealed class S3Server : IAsyncDisposable
{
    private static readonly string[] OtherPorts = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port.grpc", "s3.port.grpc"];

    private readonly TemporaryDirectory _directory = new();
    private readonly HttpClient _http = new();
    private readonly int _port = FreePort.Find();
    private readonly int _filer = FreePort.Find();
    private readonly Process _process;

    private S3Server()
    {
        string[] arguments =
        [
            "-c", "exec weed server \"$@\" >weed.log 2>&1", "sh", "-s3", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64", "-s3.port.iceberg=0", $"-s3.port={_port}", $"-filer.port={_filer}",
            .. OtherPorts.Select(static name => $"-{name}={FreePort.Find()}"),
        ];
        _process = Process.Start(new ProcessStartInfo("sh", arguments)
        {
            WorkingDirectory = _directory.Path,
            Environment = { ["AWS_ACCESS_KEY_ID"] = "test", ["AWS_SECRET_ACCESS_KEY"] = "test" },
        })!;
    }

    /// <summary>The beginning of a command line that runs <c>bayou</c> with this server as its S3.</summary>
    public string[] Bayou =>
    [
        "env", $"AWS_ENDPOINT_URL=http://127.0.0.1:{_port}", $"AWS_ENDPOINT_URL_S3=http://127.0.0.1:{_port}", "AWS_ACCESS_KEY_ID=test",
        "AWS_SECRET_ACCESS_KEY=test", "AWS_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true", ServerProgram.Path,
    ];

    /// <summary>Skips the test if SeaweedFS is not installed.</summary>
    public static async Task<S3Server> StartAsync()
    {
        Assert.SkipUnless(Programs.Have("weed"), "SeaweedFS is not installed.");
        var server = new S3Server();
        try
        {
            await server.MakeBucketAsync();
            return server;
        }
        catch (Exception)
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Whether the bucket has an object.</summary>
    public async Task<bool> HasAsync(string key)
    {
        using var answer = await _http.GetAsync(new Uri($"http://127.0.0.1:{_filer}/buckets/backups/{key}"));
        return answer.StatusCode != HttpStatusCode.NotFound && answer.EnsureSuccessStatusCode().IsSuccessStatusCode;
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _http.Dispose();
        _directory.Dispose();
    }

    /// <summary>Waits until S3 answers, if only with a refusal, and makes the bucket as a folder, which needs no signature.</summary>
    private async Task MakeBucketAsync()
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            try
            {
                using var refusal = await _http.GetAsync(new Uri($"http://127.0.0.1:{_port}/"), timeout.Token);
                using var answer = await _http.PostAsync(new Uri($"http://127.0.0.1:{_filer}/buckets/backups/"), content: null, timeout.Token);
                Assert.Equal(HttpStatusCode.Created, answer.StatusCode);
                return;
            }
            catch (HttpRequestException)
            {
                await Task.Delay(200, timeout.Token);
            }
        }
    }
}
