using System.Diagnostics;
using System.Globalization;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Times a takeover against a copy of the same files. It runs only when it is asked for, on a quiet machine.</summary>
public sealed class TakeoverBenchmark(ITestOutputHelper output)
{
    private const int Window = 1000;

    private static long Megabytes =>
        long.TryParse(Environment.GetEnvironmentVariable("BAYOU_TAKEOVER_MB"), CultureInfo.InvariantCulture, out var size) ? size : 5000;

    [Theory(Explicit = true)]
    [InlineData(128)]
    [InlineData(1024)]
    [InlineData(16384)]
    public async Task Large_stream(int size)
    {
        using var site = new Site("max_file: 1TB");
        await FillAsync(site, async client =>
        {
            var payload = new byte[size];
            new Random(TestSeed.Value).NextBytes(payload);
            await client.CreateStreamAsync("S");
            for (var sent = 0L; sent < Megabytes * 1_000_000; sent += Window * size)
            {
                for (var i = 1; i < Window; i++)
                {
                    client.Publish("S.a", payload);
                }

                await client.RequestAsync("S.a", payload);
            }
        });
        await MeasureAsync(site, $"{Megabytes} MB in messages of {size} bytes");
    }

    [Fact(Explicit = true)]
    public async Task Many_streams()
    {
        using var site = new Site();
        await FillAsync(site, async client =>
        {
            for (var i = 0; i < 5000; i++)
            {
                await client.CreateStreamAsync($"S{i}");
                await client.CreateConsumerAsync($"S{i}", "reader");
                await client.StoreAsync($"S{i}.a", "one coffee");
            }
        });
        await MeasureAsync(site, "5000 streams");
    }

    private static async Task FillAsync(Site site, Func<NatsConnection, Task> fill)
    {
        await using var nats = await site.StartNatsServerAsync();
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        await fill(client);
        await nats.InterruptAsync();
    }

    private async Task MeasureAsync(Site site, string what)
    {
        await Programs.RunAsync(["sync", "-f", site.Store]);
        var watch = Stopwatch.StartNew();
        await Programs.RunAsync(["cp", "-r", "--reflink=never", site.Store, site.Store + ".copy"]);
        await Programs.RunAsync(["sync", "-f", site.Store]);
        var copying = watch.Elapsed;
        Directory.Delete(site.Store + ".copy", recursive: true);

        watch.Restart();
        await using var bayou = site.BeginBayou();
        await bayou.WaitForLogAsync("Took over");
        var taking = watch.Elapsed;
        var memory = File.ReadLines($"/proc/{bayou.ProcessId}/status").First(static line => line.StartsWith("VmHWM", StringComparison.Ordinal));
        await bayou.ReadyAsync();
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{what}: cp and sync {copying.TotalSeconds:F1} s, takeover {taking.TotalSeconds:F1} s, ready {watch.Elapsed.TotalSeconds:F1} s, {memory}"));
    }
}
