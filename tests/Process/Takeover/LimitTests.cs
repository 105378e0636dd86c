using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>
/// Many small, full streams get messages, deletions and changes of their limits at random, and then nats-server is killed. Its limits leave no trace in the
/// files, so its own restart loses messages. Bayou must have those that it keeps, and name any other that it lacks.
/// </summary>
public sealed class LimitTests
{
    private const int StreamCount = 120;
    private const int Steps = 20;

    [Fact]
    [Trait("Stage", "long")]
    public async Task No_message_is_lost_that_a_restart_of_nats_server_keeps_and_any_other_is_named()
    {
        using var site = new Site();
        List<long>[] before;
        await using (var nats = await site.StartNatsServerAsync())
        {
            await using var client = await NatsConnection.ConnectAsync(site.Port);
            var random = new Random(TestSeed.Value);
            for (var stream = 0; stream < StreamCount; stream++)
            {
                await RunAsync(client, stream, random);
            }

            before = await ReadAllAsync(site);
            await nats.KillAsync();
        }

        // These streams have had their settings for long.
        foreach (var settings in Enumerable.Range(0, StreamCount).Where(IsSteady).Select(stream => site.FileOf($"S{stream}", "meta.inf")))
        {
            File.SetLastWriteTimeUtc(settings, File.GetLastWriteTimeUtc(settings).AddMinutes(-1));
        }

        var (taken, log) = await ReadAllAsync(site, await site.StartBayouAsync());
        var (restarted, _) = await ReadAllAsync(site, await site.StartNatsServerAsync());
        Assert.All(Enumerable.Range(0, StreamCount), stream =>
        {
            var lost = before[stream].Except(taken[stream]).ToList();
            var seen = $"S{stream} had {string.Join(' ', before[stream])}, has {string.Join(' ', taken[stream])}, "
                + $"and after a restart {string.Join(' ', restarted[stream])}";
            Assert.False(lost.Intersect(restarted[stream]).Any(), seen);

            // nats-server 2.9 notes a deletion seconds later.
            Assert.False(lost.Count > 0 && IsSteady(stream) && !Site.IsNats29, seen);
            Assert.True(lost.TrueForAll(sequence => Names(log, stream, sequence)), $"The report is silent: {seen}");
        });
    }

    /// <summary>Whether the files show all that a stream has removed: it keeps one message of each subject throughout, and erases none.</summary>
    private static bool IsSteady(int stream) => stream % 4 == 0;

    private static bool Names(string log, int stream, long sequence) =>
        Regex.Match(log, $@"> S{stream}: .* are back: (?<first>\d+) to (?<last>\d+)", RegexOptions.None, Timeouts.Long) is { Success: true, Groups: var range }
        && long.Parse(range["first"].Value, CultureInfo.InvariantCulture) <= sequence
        && sequence <= long.Parse(range["last"].Value, CultureInfo.InvariantCulture);

    private static async Task RunAsync(NatsConnection client, int stream, Random random)
    {
        var (name, total) = ($"S{stream}", random.Next(3) == 0 ? $"\"max_bytes\":{random.Next(80, 200)}" : $"\"max_msgs\":{random.Next(2, 6)}");
        await PutAsync("CREATE", IsSteady(stream) ? 1 : random.Next(1, 5));
        for (var (step, last) = (0, 0L); step < Steps; step++)
        {
            var choice = random.Next(10);
            if (choice < 6 || last == 0)
            {
                last = (await client.StoreAsync($"{name}.{random.Next(4)}", "x")).Number("seq");
            }
            else if (choice < 9 || IsSteady(stream))
            {
                var keepsBytes = IsSteady(stream) || Site.MishandlesErasure || choice < 8 ? "true" : "false";
                await client.TryAsync($"$JS.API.STREAM.MSG.DELETE.{name}", $$"""{"seq":{{Math.Max(1, last - random.Next(2))}},"no_erase":{{keepsBytes}} }""");
            }
            else
            {
                await PutAsync("UPDATE", random.Next(5));
            }
        }

        if (stream % 2 == 1)
        {
            await PutAsync("UPDATE", perSubject: 1);
        }

        Task PutAsync(string verb, int perSubject) => client.AskJetStreamAsync(
            $"STREAM.{verb}.{name}", $$"""{"name":"{{name}}","subjects":["{{name}}.>"],{{total}},"max_msgs_per_subject":{{perSubject}} }""");
    }

    private static async Task<(List<long>[] Sequences, string Log)> ReadAllAsync(Site site, ServerProcess started)
    {
        await using var server = started;
        return (await ReadAllAsync(site), server.Log);
    }

    private static async Task<List<long>[]> ReadAllAsync(Site site)
    {
        await using var client = await NatsConnection.ConnectAsync(site.Port);
        var all = new List<long>[StreamCount];
        for (var stream = 0; stream < StreamCount; stream++)
        {
            var answers = await Task.WhenAll(Enumerable.Range(1, Steps).Select(
                sequence => client.RequestAsync($"$JS.API.STREAM.MSG.GET.S{stream}", Encoding.ASCII.GetBytes($$"""{"seq":{{sequence}} }"""))));
            all[stream] = [.. answers.Index().Where(static one => !one.Item.Text.Contains("\"error\"", StringComparison.Ordinal))
                .Select(static one => one.Index + 1L)];
        }

        return all;
    }
}
