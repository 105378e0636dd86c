using System.Globalization;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Killing;

/// <summary>
/// SIGKILL under load, again and again. BAYOU_KILL_ROUNDS sets how often (3 times if absent), BAYOU_SEED repeats the moments of a run as far as two machines
/// can be alike. Every other start uses the store of systems other than Linux, on the files of the start before.
/// </summary>
[Trait("Features", "D6 D38 S1")]
public sealed class KillRoundsTests(ITestOutputHelper output)
{
    private const int FewestAcks = 50;
    private const int MostAcks = 1500;
    private static readonly string[] Channels = ["kill.one", "kill.two"];

    [Fact]
    public async Task Server_killed_under_load_keeps_what_it_acknowledged_and_serves_the_same_sessions()
    {
        var rounds = Setting("BAYOU_KILL_ROUNDS", 3);
        var seed = TestSeed.Value;
        var random = new Random(seed);
        output.WriteLine($"{rounds} rounds, BAYOU_SEED={seed}");

        using var directory = new TemporaryDirectory();
        var file = directory.File("bayou.conf");

        // A starting server holds publishes for this long and then refuses them. On a busy machine a start may outlast the usual ten seconds.
        await File.WriteAllTextAsync(file, """bayou { request_timeout: "2m" }""", TestContext.Current.CancellationToken);
        var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("data"), Flags = ["-c", file] });
        try
        {
            await using var round = await KillRound.StartAsync(server.Port, Channels, mayBeRefused: false);
            for (var i = 1; i <= rounds; i++)
            {
                await round.AdvanceAsync(random.Next(FewestAcks, MostAcks));
                Assert.Equal(ServerProcess.Killed, await server.KillAsync());
                await server.DisposeAsync();
                server = await ServerProcess.StartAsync(server.Launch with { HasPortableDisk = i % 2 == 1 });
                await round.AuditAsync();
                output.WriteLine($"Round {i}: {round.Summary}");
            }

            await round.FinishAsync();
            output.WriteLine($"All rounds: {round.Summary}");
        }
        catch (Exception)
        {
            output.WriteLine(server.Log);
            throw;
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private static int Setting(string name, int otherwise) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;
}
