using System.Globalization;
using Bayou.TestKit;
using Xunit;
using static Bayou.TestKit.Nats.ShownStreams;

namespace Bayou.ProcessTests.Takeover;

/// <summary>Holds Bayou against the nats-server that has started on the same files again, and records those files if that is asked for.</summary>
/// <param name="sites">The servers.</param>
/// <param name="isKilled">How nats-server ends.</param>
/// <param name="seed">Of the history.</param>
/// <param name="before">The streams before that.</param>
internal sealed class Comparison(Site[] sites, bool isKilled, int seed, List<string> before) : IDisposable
{
    private readonly TemporaryDirectory _files = new();

    /// <summary>See <see cref="RandomHistory.UnacknowledgedIn"/>.</summary>
    public required IReadOnlyList<string> Unacknowledged { get; init; }

    /// <summary>See <see cref="RandomHistory.LastDelivered"/>. Only a cluster needs it.</summary>
    public IReadOnlyDictionary<string, long> LastDelivered { get; init; } = new Dictionary<string, long>();

    /// <summary>The folder that gets the files of nats-server with what it has shown, for <see cref="RecordedStoreTests"/>.</summary>
    private static string? Recordings => Environment.GetEnvironmentVariable("BAYOU_RECORD_STORES") is { Length: > 0 } folder ? folder : null;

    private string Name => FormattableString.Invariant(
        $"{Site.NatsVersion}-{(sites.Length > 1 ? "cluster" : "alone")}-{(isKilled ? "killed" : "stopped")}-{seed}");

    public async Task StopAsync(params ServerProcess[] servers)
    {
        await Task.WhenAll(servers.Select(server => isKilled ? server.KillAsync() : server.InterruptAsync()));
        foreach (var (place, site) in (Recordings is null ? [] : sites).Index())
        {
            await Programs.RunAsync(["cp", "-r", site.Store, _files.File($"n{place}")]);
        }
    }

    /// <param name="restarted">All that nats-server has shown after its restart.</param>
    /// <param name="ofBayou">The same of Bayou.</param>
    public async Task AssertAsync(List<string> restarted, List<string> ofBayou)
    {
        var (early, late, actual) = (before.ToLookup(StreamOf), restarted.ToLookup(StreamOf), ofBayou.ToLookup(StreamOf));
        List<string> expected =
        [
            .. before.Concat(restarted).Select(StreamOf).Distinct()
                .SelectMany(stream => Expect(stream, [.. early[stream]], [.. late[stream]], [.. actual[stream]]))

                // Each replica of nats-server may have its own time for a consumer, and Bayou has that of the cluster's log.
                .Select(line => sites.Length > 1 && line.Split(' ') is [_, "consumer", _, "created", _] words ? Allow(string.Join(' ', words[..^1])) : line),
        ];
        var loose = expected.Where(static line => line.EndsWith(" may show state", StringComparison.Ordinal)).Select(StreamOf);
        TestContext.Current.TestOutputHelper?.WriteLine($"{Name}: {expected.Count} answers; with allowances: {string.Join(' ', loose)}");
        if (Recordings is { } folder)
        {
            await File.WriteAllLinesAsync(_files.File("shown.txt"), expected);
            var archive = Path.Combine(folder, Name + ".tar.xz");
            await Programs.RunAsync(["tar", "cJf", archive, "--sort=name", "-C", _files.Path, "."]);
        }

        AssertSame(expected, ofBayou);
    }

    /// <summary>Compares with the time before the stop, without the consumers, and without PLAIN, of which 2.9 may show deleted messages.</summary>
    public Task AssertStreamsAsBeforeAsync(List<string> ofBayou)
    {
        before.RemoveAll(static line => StreamOf(line) == "$G/PLAIN");
        return AssertAsync(before, ofBayou.FindAll(static line => IsOfStreamItself(line) && StreamOf(line) != "$G/PLAIN"));
    }

    public void Dispose() => _files.Dispose();

    private static bool IsOfStreamItself(string line) => line.Split(' ')[1] is not ("consumer" or "goes");

    private static long? SequenceOf(string line) =>
        line.Split(' ') is [_, "message", var sequence, ..] ? long.Parse(sequence, CultureInfo.InvariantCulture) : null;

    private static (string Consumer, long Sequence)? FirstDeliveryOf(string line) =>
        line.Split(' ') is [_, "consumer", var name, "gets", not "again" and var sequence, ..]
            ? (name, long.Parse(sequence, CultureInfo.InvariantCulture))
            : null;

    private static string WithoutTime(string firstDelivery) => string.Join(' ', firstDelivery.Split(' ')[..6]);

    /// <summary>Expects exactly the lines after the restart, unless they are in doubt and Bayou has others.</summary>
    private List<string> Expect(string stream, List<string> early, List<string> late, List<string> actual)
    {
        var (own, lines, allowed) = (late.FindAll(IsOfStreamItself), late, new List<string>());
        if (!own.SequenceEqual(actual.Where(IsOfStreamItself)))
        {
            // The restart has lost messages or their ids, or brought deleted ones back. Then only what both states agree on is required.
            if (!own.SequenceEqual(early))
            {
                lines = [.. own.Intersect(early)];
                allowed.AddRange([.. own.Union(early).Except(lines), $"{stream} consumer", $"{stream} goes"]);
            }

            // A kill of 2.9 leaves the last acknowledged messages in the files. Bayou keeps them, since 2.9 also forgets pending ones in a purge.
            if (isKilled && Site.IsNats29 && stream.Split('/')[1] is "JOBS" or "WANTED")
            {
                allowed.Add($"{stream} message");
            }

            // It also leaves deleted ones. Where they exceed a limit that discards new messages, 2.9 drops the oldest and Bayou none.
            if (isKilled && Site.IsNats29 && stream.Split('/')[1] is "FULL" or "PLAIN" && late.Min(SequenceOf) is { } first)
            {
                allowed.AddRange(actual.Where(line => SequenceOf(line) < first));
                allowed.AddRange(actual.Where(line => FirstDeliveryOf(line)?.Sequence < first).Select(WithoutTime));
            }

            // After a purge, 2.9 may also count fewer messages than it has.
            if (allowed.Count > 0 || Site.IsNats29)
            {
                lines = lines.FindAll(static line => line.Split(' ')[1] != "state");
                allowed.Add($"{stream} state");
            }
        }

        // After a purge nats-server forgets some messages that its file still has as pending. The file of 2.9 also misses later acks then.
        allowed.AddRange(actual.Except(late).Where(static line => line.Split(' ') is [_, "consumer", _, "gets", "again", ..])
            .Where(line => Site.IsNats29 || Unacknowledged.Any(start => line.StartsWith(start, StringComparison.Ordinal)))
            .Select(static line => string.Join(' ', line.Split(' ')[..7])));

        // In a purge with a filter, the leader of 2.9 also passes over messages that stay. They come if another replica leads after the restart.
        var mayPassOver = Site.IsNats29 && sites.Length > 1 && stream.Split('/')[1] is "JOBS" or "FULL" or "PLAIN";
        allowed.AddRange(actual.Except(late)
            .Where(line => mayPassOver && FirstDeliveryOf(line) is var (name, sequence) && sequence > LastDelivered.GetValueOrDefault(name)
                && !late.Exists(other => FirstDeliveryOf(other) is { } earlier && earlier.Consumer == name && earlier.Sequence <= sequence))
            .Select(WithoutTime));

        // One replica of nats-server may keep a message pending whose ack is in their log, and delivers it again if it leads after the restart.
        lines = [.. lines.Except(late.Except(actual).Where(line => sites.Length > 1 && line.Split(' ') is [_, "consumer", _, "gets", "again", ..]
            && !Unacknowledged.Any(start => line.StartsWith(start, StringComparison.Ordinal))))];

        // A killed cluster may forget the last pull, and deliver its messages as new. Bayou has them as pending from the log, and must deliver them again.
        var forgotten = late.Except(actual).Where(line => isKilled && sites.Length > 1 && line.Split(' ') is [_, "consumer", var name, "gets", var sequence, ..]
            && $"{stream} consumer {name} gets again {sequence} " is var again
            && Unacknowledged.Contains(again) && actual.Exists(shown => shown.StartsWith(again, StringComparison.Ordinal)));
        lines = [.. lines.Except(forgotten)];

        // After a kill, a cluster from before 2.11 may not act on the last entry in the log of a consumer, which is about one message.
        var unlike = late.Except(actual).Concat(actual.Except(late)).Select(static line => line.Split(' '))
            .Where(words => isKilled && sites.Length > 1 && Site.NatsVersion.Minor < 11 && words is [_, "consumer", _, "gets", ..])
            .GroupBy(static words => words[2]).Where(static consumer => consumer.DistinctBy(static words => words[^4]).Count() == 1)
            .SelectMany(static consumer => consumer).ToList();
        allowed.AddRange(unlike.Select(static words => string.Join(' ', words[..^2])));
        return [.. lines.Except(unlike.Select(static words => string.Join(' ', words))), .. allowed.Distinct().Select(Allow)];
    }
}
