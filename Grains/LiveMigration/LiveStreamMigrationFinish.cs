using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Streams;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>Compares the streams that are moving in with the old server, and opens them for clients once that server is quiet and equal.</summary>
public sealed partial class LiveStreamMigrationFinish(
    OldServer server, IGrainFactory grains, TimeProvider time, ILogger<LiveStreamMigrationFinish> logger, IRemoteStreams? remote = null)
{
    private const int MaxAtOnce = 32;

    /// <summary>Streams that are read at a time. Each may have some megabytes under way, all on one connection.</summary>
    private const int MaxReading = 8;

    /// <summary>The old server counts as quiet if no stream has got a message for this long.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for the last messages and removals.</summary>
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    internal async Task<MirroredStream[]> DescribeAsync()
    {
        await using var accounts = new OldAccounts(server, only: null);
        var pairs = await PairAsync(accounts, only: null);
        var described = await ForEachAsync(pairs, async pair => (await InspectAsync(pair)).Describe());
        return [.. described, .. accounts.Problems.Select(static problem => Unknown(problem.Key, problem.Value))];

        static MirroredStream Unknown(string account, string problem) =>
            new() { Name = new ChannelKey(account, "*").ToString(), Stage = MirrorStage.None, LastSeq = 0, Messages = 0, Problem = problem };
    }

    /// <summary>Checks one stream or all, and opens them unless the check finds an obstacle.</summary>
    /// <returns>Null if there is no such stream.</returns>
    internal async Task<AdminResult?> FinishAsync(string? only, bool force, bool dryRun)
    {
        await using var accounts = new OldAccounts(server, only);
        var all = await PairAsync(accounts, only);
        var pairs = all.Where(pair => pair.Stage != MirrorStage.Finished && (only ?? pair.Name) == pair.Name).ToArray();
        if (pairs.Length == 0 && accounts.Problems.IsEmpty)
        {
            return null;
        }

        var quiet = Task.Delay(QuietTime, time);
        pairs = await ForEachAsync(await WaitForCopiesAsync(pairs), pair => CompareAsync(pair, accounts), MaxReading);
        await quiet;
        var check = new StreamFinishCheck(all, pairs);
        await accounts.ListAsync();
        check.Compare(accounts);
        using var backups = new SemaphoreSlim(1);
        var moves = await ForEachAsync(pairs.Where(static pair => pair.Stage == MirrorStage.Copying), pair => PrepareAsync(pair, accounts, check, backups));
        if (check.Obstacles is { Count: > 0 } obstacles && !force)
        {
            return new AdminResult { Outcome = AdminOutcome.Refused, Message = string.Join(' ', obstacles), Allowed = ["force"] };
        }

        List<string> warnings = [.. check.Obstacles, .. check.Warnings];
        if (!dryRun && Array.Exists(moves, static move => move.Handover.Marks.Length > 0))
        {
            // Mirrors and sources acknowledge late. What they have removed there before their floors were read, nothing would remove here.
            await accounts.ListAsync();
            await WaitForCopiesAsync([.. pairs.Where(static pair => pair.There?.RemovesAcknowledged == true)
                .Select(pair => pair with { There = accounts.Find(pair.Name) })]);
        }

        var failures = dryRun ? [] : await OpenAsync(moves);
        if (!dryRun && check.Obstacles.Count == 0)
        {
            await accounts.ListAsync();
            warnings.AddRange(check.FindLate(accounts));
        }

        return new AdminResult
        {
            Outcome = failures.Count == 0 ? AdminOutcome.Done : AdminOutcome.Refused,
            Message = failures.Count == 0
                ? $"Clients {(dryRun ? "would " : "")}publish here from now on. "
                    + $"Streams: {moves.Length}, consumers: {moves.Sum(static move => move.Handover.Consumers.Length)}."
                : $"The other streams are finished, but not these: {FinishCheck.Name(failures)}.",
            Warnings = warnings,
        };
    }

    private static async Task<TResult[]> ForEachAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> act, int atOnce = MaxAtOnce)
    {
        List<TResult> results = [];
        foreach (var some in items.Chunk(atOnce))
        {
            results.AddRange(await Task.WhenAll(some.Select(act)));
        }

        return [.. results];
    }

    /// <summary>Reads a copy whose figures agree, and its original. A server that has lost its last messages gives their sequences to others.</summary>
    private static async Task<StreamPair> CompareAsync(StreamPair pair, OldAccounts accounts)
    {
        try
        {
            return pair is { Stage: MirrorStage.Copying, IsEqual: true, Obstacle: null }
                ? pair with { Difference = await accounts.Of(pair.Name).CompareCopyAsync(pair.There!, CancellationToken.None) }
                : pair;
        }
        catch (Exception exception) when (OldServer.IsTrouble(exception))
        {
            return pair with { Problem = $"it cannot be compared: {exception.Message}" };
        }
    }

    /// <summary>All streams that are on the old server or are moving in, by name.</summary>
    private async Task<StreamPair[]> PairAsync(OldAccounts accounts, string? only)
    {
        await accounts.ListAsync();
        var here = remote is null
            ? []
            : (await grains.GetGrain<IStreamsGrain>(0).ListAsync()).Where(static stream => stream.Phase != StreamPhase.Arriving)
                .ToDictionary(static stream => stream.Name, StringComparer.Ordinal);
        var names = accounts.Names.Union(
            here.Values.Where(static stream => stream.Phase == StreamPhase.Migrating).Select(static stream => stream.Name), StringComparer.Ordinal);
        return await ForEachAsync(names.Order(StringComparer.Ordinal), async name =>
        {
            var pair = new StreamPair(name, here.GetValueOrDefault(name), accounts.Find(name)) { Problem = accounts.FindProblem(name) };
            return pair is { Here: null, There: { } old } && (only ?? name) == name
                ? pair with { Problem = await accounts.Of(name).PutCopyAsync(old, dryRun: true) }
                : pair;
        });
    }

    private async Task<StreamPair> InspectAsync(StreamPair pair) => pair.Here is not { } stream
        ? pair
        : pair with { Stats = await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectAsync(new StreamQuestion())) };

    /// <summary>Waits until the copies have what the old server had a moment ago, or for <see cref="CatchUpTime"/>.</summary>
    private async Task<StreamPair[]> WaitForCopiesAsync(StreamPair[] pairs)
    {
        var begun = time.GetTimestamp();
        while (true)
        {
            pairs = await ForEachAsync(pairs, pair => pair.IsEqual ? Task.FromResult(pair) : InspectAsync(pair));
            if (Array.TrueForAll(pairs, static pair => pair.IsEqual || pair.Obstacle is not null) || time.GetElapsedTime(begun) > CatchUpTime)
            {
                return pairs;
            }

            await Task.Delay(Pause, time);
        }
    }

    private async Task<Move> PrepareAsync(StreamPair pair, OldAccounts accounts, StreamFinishCheck check, SemaphoreSlim backups)
    {
        var handover = new StreamHandover([], []);
        try
        {
            if (accounts.Find(pair.Name) is { } old && old.Created == pair.Here!.Created)
            {
                handover = await accounts.Of(pair.Name).ReadHandoverAsync(
                    old, accounts.Beside(pair.Name), () => ReadProgressAsync(pair.Name, old, backups), CancellationToken.None);

                // With force the copy may lack messages that the positions count.
                var positions = pair.Stats?.LastSequence >= old.State.Last ? handover.Sources : [];
                handover = handover with { Sources = [.. positions, .. await EncodeAsync(pair.Name, handover.Marks, accounts)] };
            }

            check.Note(pair.Name, handover, await remote!.FinishMoveAsync(pair.Here!, handover, dryRun: true));
        }
        catch (Exception exception) when (OldServer.IsTrouble(exception))
        {
            check.Note(pair.Name, handover, $"its consumers cannot be carried over: {exception.Message}");
        }

        return new Move(pair, handover);
    }

    /// <summary>Takes one backup at a time, since each needs room in the temporary directory. Without one, the check names the consumers.</summary>
    private async Task<Dictionary<string, byte[]>> ReadProgressAsync(string stream, OldStream old, SemaphoreSlim backups)
    {
        await backups.WaitAsync();
        try
        {
            await using var connection = await server.ConnectAsync(ChannelKey.Parse(stream).Account, CancellationToken.None);
            return await connection.Account.ReadProgressAsync(old, CancellationToken.None);
        }
        catch (Exception exception) when (OldServer.IsTrouble(exception))
        {
            LogUnlisted(stream, exception.Message);
            return [];
        }
        finally
        {
            backups.Release();
        }
    }

    /// <summary>The marks as a log keeps them. An origin that was finished earlier, and then deleted on the old server, is not lost.</summary>
    private async Task<List<SourceOffset>> EncodeAsync(string stream, OriginMark[] marks, OldAccounts accounts)
    {
        List<SourceOffset> encoded = [];
        foreach (var mark in marks)
        {
            var origin = ChannelKey.Parse(stream).Beside(mark.Name).ToString();
            if (accounts.Find(origin) is not null || await grains.GetGrain<IStreamsGrain>(0).FindAsync(origin) is null)
            {
                encoded.AddRange(new CopyMarks(mark.Origin, mark.PassedTo, From: 0).ToRecords(mark.Key)
                    .Select(static record => new SourceOffset(record.Source, record.Sequence)));
            }
        }

        return encoded;
    }

    /// <summary>Opens the streams, and names those that stay copies. Mirrors and sources come first, so that their origins keep messages for them.</summary>
    private async Task<List<string>> OpenAsync(Move[] moves)
    {
        List<string> failures = [];
        foreach (var turn in moves.GroupBy(static move => move.Pair.There?.Origins.Length > 0).OrderByDescending(static turn => turn.Key))
        {
            failures.AddRange((await ForEachAsync(turn, TryOpenAsync)).OfType<string>());
        }

        return failures;

        async Task<string?> TryOpenAsync(Move move)
        {
            if (await remote!.FinishMoveAsync(move.Pair.Here!, move.Handover, dryRun: false) is { } problem)
            {
                return $"{move.Pair.Name} ({problem})";
            }

            LogFinished(move.Pair.Name, move.Handover.Consumers.Length);
            return null;
        }
    }

    [LoggerMessage(2424, LogLevel.Information,
        "Mirror of stream {Stream} finished: the stream accepts publishes, and {Consumers} consumers of the other server continue here")]
    private partial void LogFinished(string stream, int consumers);

    [LoggerMessage(2425, LogLevel.Warning, "The pending messages of stream {Stream} cannot be read from the other server: {Reason}")]
    private partial void LogUnlisted(string stream, string reason);

    private sealed record Move(StreamPair Pair, StreamHandover Handover);
}
