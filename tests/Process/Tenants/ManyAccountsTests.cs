using System.Diagnostics;
using System.Text.Json;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.ProcessTests.Tenants;

/// <summary>A server for thousands of tenants beside one that has a single one.</summary>
public sealed class ManyAccountsTests(ITestOutputHelper output) : IDisposable
{
    private const int Count = 10_000;
    private const long MaxMemory = 300 * 1024 * 1024;

    /// <summary>Time of a processor, which says more than a clock where other things go on. Signatures alone would take longer.</summary>
    private static readonly TimeSpan MaxWork = TimeSpan.FromSeconds(3);

    private readonly TestOperator _operator = new();
    private readonly TemporaryDirectory _directory = new();

    [Fact]
    [Trait("Stage", "long")]
    public async Task TenThousandSignedAccounts_CostAMomentAtTheStart_AndLittleMemory()
    {
        var (alone, aloneBytes) = await MeasureAsync("one", []);
        var names = Enumerable.Range(0, Count).AsParallel().Select(_ => Sign()).ToList();
        var (together, bytes) = await MeasureAsync("all", names);
        output.WriteLine($"{together.TotalSeconds:0.0} instead of {alone.TotalSeconds:0.0} s of a processor, {(bytes - aloneBytes) / 1024 / 1024} MiB more");
        Assert.InRange(together, TimeSpan.Zero, alone + MaxWork);
        Assert.InRange(bytes, 0, aloneBytes + MaxMemory);
    }

    public void Dispose()
    {
        _operator.Dispose();
        _directory.Dispose();
    }

    /// <summary>Work until the server is ready, and its memory once it has looked at all signatures: one of them is wrong.</summary>
    private async Task<(TimeSpan Work, long Bytes)> MeasureAsync(string name, List<(string Name, string Jwt)> accounts)
    {
        var folder = Directory.CreateDirectory(_directory.File(name + "-accounts")).FullName;
        var (forged, jwt) = Sign();
        foreach (var (account, text) in accounts.Append((forged, jwt[..^8] + "AAAAAAAA")))
        {
            await File.WriteAllTextAsync(Path.Combine(folder, account + ".jwt"), text);
        }

        var configuration = _directory.File(name + ".conf");
        await File.WriteAllTextAsync(configuration, $"operator: {_operator.Jwt}\nsystem_account: {_operator.Account.Public}\n"
            + $"resolver {{ type: full, dir: \"{folder}\" }}\nresolver_preload {{ {_operator.Account.Public}: {_operator.SignAccount()} }}\n");
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File(name), Flags = ["-c", configuration] });
        using var process = Process.GetProcessById(server.ProcessId);
        var work = process.TotalProcessorTime;
        await server.WaitForLogAsync($"account {forged} in ");
        using var http = new HttpClient();
        var page = JsonElement.Parse(await http.GetStringAsync(new Uri(server.Monitoring, "/accountz")));

        // Besides the valid accounts in the directory, the page lists the system account and the global account ($G).
        Assert.Equal(accounts.Count + 2, page.GetProperty("accounts").GetArrayLength());
        process.Refresh();
        return (work, process.WorkingSet64);
    }

    private (string Name, string Jwt) Sign()
    {
        using var account = new TestUserKey(PrefixByte.Account);
        return (account.Public, _operator.SignAccount(account: account));
    }
}
