using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Takeover;

/// <summary>
/// A random history moves from nats-server to Bayou, and by <c>bayou copy</c> to an empty nats-server. What clients can then read and are delivered is held
/// against the nats-server that has kept the original. A stream may only differ in a way that the command has named.
/// </summary>
public sealed class MoveTests : IAsyncDisposable
{
    private readonly Fleet _fleet = new(3);
    private readonly List<NatsConnection> _clients = [];

    /// <summary>The ways from nats-server to Bayou.</summary>
    public enum Way
    {
        Files,
        Live,
        Copy,
    }

    /// <summary><c>BAYOU_HISTORIES</c> sets the number for each way.</summary>
    public static TheoryData<Way, int> Moves => [.. Enumerable.Range(1, HistoryTests.CountOr(4))
        .SelectMany(static offset => Enum.GetValues<Way>().Select(way => new TheoryDataRow<Way, int>(way, offset)))];

    private Site Old => _fleet.Sites[0];

    [Fact]
    [Trait("Stage", "extended")]
    public Task Clients_miss_nothing_after_a_live_migration_and_the_way_back() => MoveAsync(Way.Live, TestSeed.Value, steps: 300);

    [Theory]
    [MemberData(nameof(Moves))]
    [Trait("Stage", "long")]
    public Task Clients_miss_nothing_after_many_histories(Way way, int offset) => MoveAsync(way, TestSeed.Value + offset, steps: 600);

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        await _fleet.DisposeAsync();
    }

    private static void Note(string text) => TestContext.Current.TestOutputHelper?.WriteLine(text);

    /// <summary>Returns the streams that the command has named as not whole.</summary>
    private static async Task<string[]> CopyAsync(ServerProcess from, ServerProcess to)
    {
        var (exitCode, output) = await Programs.TryAsync(
            [ServerProgram.Path, "copy", "--server", $"nats://127.0.0.1:{from.Port}", "--to", $"nats://127.0.0.1:{to.Port}"]);
        Note(output);
        var failed = output.Split("copy them again by name: ").Skip(1).SelectMany(static names => names.Split('\n')[0].Split(' ')).ToArray();
        Assert.True(exitCode == (failed.Length == 0 ? 0 : 1), output);
        return failed;
    }

    /// <summary>Returns the warnings, and whether it took force. Before 2.15 a backup lacks the consumers in memory, and only they may be refused.</summary>
    private static async Task<(string Warnings, bool IsForced)> FinishAsync(ServerProcess bayou)
    {
        string[] finish = [ServerProgram.Path, "mirror", "finish", "--server", bayou.Monitoring.ToString()];
        var (exitCode, output) = await Streams.ConfiguredServers.UntilAsync(
            () => Programs.TryAsync(finish),
            static result => !((string[])["Ask again", "not copied yet", "still being published"]).Any(result.Output.Contains));
        Note(output);
        var refused = output.Split(' ').Zip(output.Split(' ').Skip(1)).Where(static words => words.Second == ">").Select(static words => words.First);
        var isForced = exitCode != 0 && Site.NatsVersion.Minor < 15 && refused.Distinct().SequenceEqual([RandomReaders.Forgetful]);
        Assert.True(exitCode == 0 || isForced, output);
        return (isForced ? await Programs.RunAsync([.. finish, "--force"]) : output, isForced);
    }

    /// <summary>Whether a warning has a name, or a list of names that is cut short.</summary>
    private static bool Names(string warnings, string about, string name) => warnings.Split('\n').Any(line => line.Contains(about, StringComparison.Ordinal)
        && (line.Replace(',', ' ').Replace('.', ' ').Contains($" {name} ", StringComparison.Ordinal) || line.Contains(" more.", StringComparison.Ordinal)));

    private static Observation Observe(NatsConnection client, string[] leftOut) =>
        new(client, "$G") { Includes = name => !leftOut.Contains(name) && !name.StartsWith(RandomCopies.Prefix, StringComparison.Ordinal) };

    private async Task MoveAsync(Way way, int seed, int steps)
    {
        var (readers, copies) = (new RandomReaders(seed), new RandomCopies(seed));
        var nats = await _fleet.KeepAsync(Old.StartNatsServerAsync());
        _fleet.Sites[1].Configure(more: way == Way.Live ? $"bayou {{ mirror {{ servers: [ {Fleet.UrlsOf([Old.Port])} ], jetstream: true }} }}" : "");
        var bayou = way == Way.Files ? null : await _fleet.KeepAsync(_fleet.Sites[1].StartBayouAsync());
        await Task.WhenAll(
            new RandomHistory(seed, isEncrypted: false).RunAsync(await ConnectAsync(nats), steps),
            readers.RunAsync(await ConnectAsync(nats), steps),
            copies.RunAsync(await ConnectAsync(nats), steps / 10));

        var before = new Holdings(await Observe(await ConnectAsync(nats), []).OfStreamsAsync());
        if (bayou is null)
        {
            await nats.InterruptAsync();
            bayou = await _fleet.KeepAsync(Old.StartBayouAsync());
        }

        var (warnings, isForced) = way == Way.Live ? await FinishAsync(bayou) : ("", false);
        var failedIn = way == Way.Copy ? await CopyAsync(nats, bayou) : [];
        var again = await _fleet.KeepAsync(_fleet.Sites[2].StartNatsServerAsync());
        string[] failed = [.. failedIn, .. await CopyAsync(bayou, again)];
        var back = await ObserveAsync(again, failed);
        var moved = await ObserveAsync(bayou, failedIn);

        // Only a live migration warns. Files and backups of nats-server show a source's position by its messages alone, before 2.15.
        await copies.AssertGoOnAsync(
            await ConnectAsync(bayou), name => !failedIn.Contains(name),
            (name, isPurged) => way == Way.Live ? Names(warnings, "may copy some again", name) : isPurged);
        await copies.AssertGoOnAsync(await ConnectAsync(again), name => !failed.Contains(name), static (_, isPurged) => isPurged);

        // A backup has what the files have, and those of 2.9 lack some acks. So it is held to what that server delivers after its own restart.
        if (way == Way.Files || (way == Way.Copy && Site.IsNats29))
        {
            await (way == Way.Files ? bayou : nats).InterruptAsync();
            nats = await _fleet.KeepAsync(Old.StartNatsServerAsync());
        }

        // A restart of nats-server can change a stream. HistoryTests judge what Bayou makes of such a one.
        var original = await ObserveAsync(nats, []);
        var changed = original.FindChanged(before).ToList();
        Note($"Changed on nats-server: {string.Join(' ', changed)}");
        changed.AddRange(isForced ? [RandomReaders.Forgetful] : []);
        original.AssertKeptBy(moved, $"Bayou after the way {way}", name => !failedIn.Contains(name) && !changed.Contains(name), MayRepeat);
        original.AssertKeptBy(back, "nats-server after the way back", name => !failed.Contains(name) && !changed.Contains(name),
            debt => moved.IsAboveFloor(debt) || readers.GivesUp(debt.Consumer));

        // The command must not get by through calling every stream a failure.
        Assert.Empty(failed.Except([RandomReaders.Forgetful, .. Site.IsNats29 ? moved.WithGaps : []])
            .Where(name => !copies.IsHeldUp(name) && !(Site.IsNats29 && name.StartsWith(RandomCopies.Prefix, StringComparison.Ordinal))).ToList());

        bool MayRepeat(Debt debt) => readers.GivesUp(debt.Consumer) || readers.IsSavedInPart(debt.Consumer) || readers.IsWithheld(debt)
            || Names(warnings, "older ones too", $"{debt.Stream} > {debt.Consumer}")
            || (Names(warnings, "later ones again", $"{debt.Stream} > {debt.Consumer}") && original.IsAboveFloor(debt));
    }

    private async Task<Holdings> ObserveAsync(ServerProcess server, string[] leftOut)
    {
        var client = await ConnectAsync(server);
        var infos = new Dictionary<(string, string), JsonElement>();
        foreach (var stream in (await client.AskJetStreamAsync("STREAM.NAMES")).GetProperty("streams").EnumerateArray())
        {
            foreach (var consumer in (await client.AskJetStreamAsync($"CONSUMER.LIST.{stream}")).GetProperty("consumers").EnumerateArray())
            {
                infos[($"{stream}", $"{consumer.GetProperty("name")}")] = consumer;
            }
        }

        var seen = await Observe(client, leftOut).OfStreamsAndConsumersAsync();

        // A job that one consumer has now given back may go to another that was asked before.
        var queue = new Observation(client, "$G") { Includes = name => name == RandomReaders.Queue && !leftOut.Contains(name) };
        return new([.. seen, .. (await queue.OfStreamsAndConsumersAsync()).Where(static line => line.Split(' ')[1] == "consumer")], infos);
    }

    private async Task<NatsConnection> ConnectAsync(ServerProcess server)
    {
        _clients.Add(await NatsConnection.ConnectAsync(server.Port));
        return _clients[^1];
    }
}
