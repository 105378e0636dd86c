using System.Collections.Concurrent;
using System.Text.Json;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.KeyValueStore;
using NATS.Client.ObjectStore;
using NATS.Client.ObjectStore.Models;
using Xunit;
using Xunit.Sdk;

namespace Bayou.ClusterTests.WalkThrough;

/// <summary>
/// Works with a key-value bucket and an object store as the pages of NATS.Net show it, and prints a dot for each round, while watchers of every kind look on.
/// At "stop" on its input it begins no further round, waits until they have seen what is stored, and prints one line of JSON about the run.
/// </summary>
internal sealed class BucketProgram(INatsKVStore keys, INatsObjStore files)
{
    /// <summary>Timeout of one request; a request that is still unanswered by then is sent again.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>A watcher whose server has died notices that after two heartbeats of five seconds.</summary>
    private static readonly TimeSpan WatchersTimeout = TimeSpan.FromSeconds(50);

    private readonly byte[] _content = [.. Enumerable.Range(0, 300_000).Select(static i => (byte)(i * 7 >> 2))];
    private readonly ConcurrentDictionary<string, bool> _storedFiles = [];
    private readonly ConcurrentDictionary<string, bool> _seenFiles = [];
    private readonly ConcurrentQueue<string> _wrong = [];
    private readonly Watcher[] _watchers =
    [
        new("all", new()),
        new("history", new() { IncludeHistory = true }),
        new("updates", new() { UpdatesOnly = true }),
        new("key", new(), Filter: "odd.*"),
        new("without deletes", new() { IgnoreDeletes = true }),
        new("without values", new() { MetaOnly = true }),
        new("resumed", new() { ResumeAtRevision = 1 }),
    ];

    public static async Task RunAsync(string[] urls)
    {
        await using var connection = new NatsConnection(new NatsOpts
        {
            Url = string.Join(',', urls),
            ReconnectWaitMin = TimeSpan.FromMilliseconds(250),
            RequestTimeout = TimeSpan.FromSeconds(2),
        });
        var jetStream = new NatsJSContext(connection, new NatsJSOpts(connection.Opts, requestTimeout: TimeSpan.FromSeconds(2)));
        var program = new BucketProgram(
            await AgainAsync(async token =>
                await new NatsKVContext(jetStream).CreateOrUpdateStoreAsync(new("settings") { History = 64, NumberOfReplicas = 3 }, token)),
            await AgainAsync(async token =>
                await new NatsObjContext(jetStream).CreateObjectStoreAsync(new NatsObjConfig("pictures") { NumberOfReplicas = 3 }, token)));
        await program.WorkAsync();
    }

    private async Task WorkAsync()
    {
        _ = KeepWatchingAsync("of files", WatchFilesAsync, () => !_seenFiles.IsEmpty);
        await Task.WhenAll(_watchers.Select(BeginToWatchAsync));
        var stopping = Task.Run(Console.ReadLine);
        var (begun, done) = (0, 0);
        while (!stopping.IsCompleted)
        {
            begun++;
            try
            {
                await Task.WhenAll(WorkWithKeysAsync(begun), begun % 5 == 1 ? WorkWithFilesAsync(begun) : Task.CompletedTask, Task.Delay(100));
                done++;
                Console.Out.Write('.');
            }
            catch (XunitException exception)
            {
                _wrong.Enqueue($"round {begun}: {exception.Message}");
            }
        }

        await CompareAsync();
        var report = new DotsReport(begun, done, Failed: [], [.. _wrong], Missing: []);
        Console.Out.WriteLine($"\n{JsonSerializer.Serialize(report, JsonSerializerOptions.Web)}");
    }

    private async Task WorkWithKeysAsync(int number)
    {
        var key = $"{(number % 2 == 0 ? "even" : "odd")}.{number}";
        var first = await ChangeAsync(key, $"created {number}", revision: 0);
        var second = await ChangeAsync(key, $"updated {number}", first);
        Assert.False(await AgainAsync(token => IsTakenAsync(async () => await keys.UpdateAsync(key, "too late", first, cancellationToken: token))));
        Assert.Equal($"updated {number}", (await AgainAsync(async token => await keys.GetEntryAsync<string>(key, cancellationToken: token))).Value);
        await AgainAsync(token => IsTakenAsync(async () => await keys.DeleteAsync(key, new NatsKVDeleteOpts { Revision = second }, token)));
        Assert.IsType<NatsKVKeyDeletedException>(
            await AgainAsync(async token => (await keys.TryGetEntryAsync<string>(key, cancellationToken: token)).Error switch
            {
                NatsKVKeyDeletedException deleted => deleted,
                { } other => throw other,
                null => null,
            }));
        await AgainAsync(async token => await keys.PutAsync(key, $"put {number}", cancellationToken: token));
        var values = (await HistoryAsync(key)).Select(static entry => entry.Value).Distinct();
        Assert.Equal([$"created {number}", $"updated {number}", null, $"put {number}"], values);
        Assert.Equal([key], await AgainAsync(async token => await keys.GetKeysAsync([key], cancellationToken: token).ToListAsync(token)));

        var gone = $"gone.{number}";
        await ChangeAsync(gone, $"created {number}", revision: 0);
        await AgainAsync(async token =>
        {
            await keys.PurgeAsync(gone, cancellationToken: token);
            return true;
        });
        Assert.Equal([NatsKVOperation.Purge], (await HistoryAsync(gone)).Select(static entry => entry.Operation).Distinct());
        Assert.Equal(64, (await AgainAsync(async token => await keys.GetStatusAsync(token))).Info.Config.MaxMsgsPerSubject);
    }

    private async Task WorkWithFilesAsync(int number)
    {
        var (name, link) = ($"file-{number}", $"link-{number}");
        var info = await AgainAsync(async token => await files.PutAsync(
            new ObjectMetadata { Name = name, Description = "a file", Options = new MetaDataOptions { MaxChunkSize = 50_000 } },
            new MemoryStream(_content), cancellationToken: token));
        Assert.Equal((300_000UL, 6U), (info.Size, info.Chunks));
        await AgainAsync(async token => await files.AddLinkAsync(link, name, token));
        Assert.Equal(_content, await AgainAsync(async token => await files.GetBytesAsync(link, token)));
        Assert.Contains(await AgainAsync(async token => await files.ListAsync(cancellationToken: token).ToListAsync(token)), one => one.Name == name);
        await AgainAsync(async token =>
        {
            await files.DeleteAsync(name, token);
            return true;
        });
        Assert.True((await AgainAsync(async token => await files.GetInfoAsync(name, showDeleted: true, token))).Deleted);
        Assert.Equal("pictures", (await AgainAsync(async token => await files.GetStatusAsync(token))).Bucket);
        (_storedFiles[name], _storedFiles[link]) = (true, false);
    }

    /// <summary>Creates a key, or updates a revision of it. Where no answer came, the key tells whether that is stored: each value is another one.</summary>
    private Task<ulong> ChangeAsync(string key, string value, ulong revision) => AgainAsync(async token =>
    {
        try
        {
            return revision > 0
                ? await keys.UpdateAsync(key, value, revision, cancellationToken: token)
                : await keys.CreateAsync(key, value, cancellationToken: token);
        }
        catch (NatsException exception)
        {
            var entry = await keys.GetEntryAsync<string>(key, cancellationToken: token);
            return entry.Value == value ? entry.Revision : throw new NatsException("It is not stored.", exception);
        }
    });

    private Task<List<NatsKVEntry<string>>> HistoryAsync(string key) =>
        AgainAsync(async token => await keys.HistoryAsync<string>(key, cancellationToken: token).ToListAsync(token));

    /// <summary>Ends when the watcher has been told that there is nothing yet.</summary>
    private Task BeginToWatchAsync(Watcher watcher)
    {
        var begun = new TaskCompletionSource();
        var options = watcher.Options with
        {
            OnNoData = _ =>
            {
                begun.TrySetResult();
                return ValueTask.FromResult(false);
            },
        };
        _ = KeepWatchingAsync(watcher.Name, WatchAsync, () => begun.Task.IsCompleted);
        return begun.Task;

        async Task WatchAsync()
        {
            await foreach (var entry in keys.WatchAsync<string>(watcher.Filter, opts: options))
            {
                watcher.Seen.Enqueue(Change.Of(entry));
            }
        }
    }

    /// <summary>Whenever it begins, it is told what became of each file.</summary>
    private async Task WatchFilesAsync()
    {
        await foreach (var info in files.WatchAsync())
        {
            _seenFiles[info.Name] = info.Deleted;
        }
    }

    /// <summary>The library gives a watch up if its first request times out, as on a cluster that has just started on a busy machine.</summary>
    private async Task KeepWatchingAsync(string name, Func<Task> watch, Func<bool> hasBegun)
    {
        var watching = watch();
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (watching.Exception?.InnerException is NatsJSApiNoResponseException && !hasBegun())
        {
            await Task.Delay(Pause);
            watching = watch();
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _wrong.Enqueue($"watcher {name} ended {watching.Exception}");
    }

    private async Task CompareAsync()
    {
        var stored = await AgainAsync(async token =>
        {
            var all = new List<Change>();
            await foreach (var entry in keys.WatchAsync<string>(opts: new NatsKVWatchOpts { IncludeHistory = true }, cancellationToken: token))
            {
                all.Add(Change.Of(entry));
                if (entry.Delta == 0)
                {
                    break;
                }
            }

            return all;
        });
        using var deadline = new CancellationTokenSource(WatchersTimeout);
        while (true)
        {
            string[] wrong =
            [
                .. _watchers.Select(watcher => watcher.Compare(stored)).OfType<string>(),
                .. _storedFiles.Where(file => !_seenFiles.Contains(file)).Select(static file => $"nobody was told what became of {file.Key}"),
            ];
            if (wrong.Length == 0 || deadline.IsCancellationRequested)
            {
                Array.ForEach(wrong, _wrong.Enqueue);
                return;
            }

            await Task.Delay(Pause);
        }
    }

    /// <summary>False if another revision is there.</summary>
    private static async Task<bool> IsTakenAsync(Func<Task> change)
    {
        try
        {
            await change();
            return true;
        }
        catch (NatsKVWrongLastRevisionException)
        {
            return false;
        }
    }

    /// <summary>Does again what failed while a server died, as applications do; what is wrong fails at once.</summary>
    private static async Task<T> AgainAsync<T>(Func<CancellationToken, Task<T>> action)
    {
        while (true)
        {
            using var deadline = new CancellationTokenSource(TimeLimit);
            try
            {
                return await action(deadline.Token);
            }
            catch (Exception exception) when (exception is NatsException or OperationCanceledException)
            {
                await Task.Delay(Pause);
            }
        }
    }

    private sealed record Change(ulong Revision, string Key, NatsKVOperation Operation, string? Value)
    {
        public static Change Of(NatsKVEntry<string> entry) => new(entry.Revision, entry.Key, entry.Operation, entry.Value);
    }

    private sealed record Watcher(string Name, NatsKVWatchOpts Options, string Filter = ">")
    {
        public ConcurrentQueue<Change> Seen { get; } = [];

        /// <summary>Says how what it saw differs from what is stored; null for not at all. It may have seen values that were purged since.</summary>
        public string? Compare(IEnumerable<Change> stored)
        {
            Change[] expected =
            [
                .. stored.Where(change => (Filter == ">" || change.Key.StartsWith("odd.", StringComparison.Ordinal))
                        && (!Options.IgnoreDeletes || change.Operation == NatsKVOperation.Put))
                    .Select(change => Options.MetaOnly ? change with { Value = null } : change),
            ];
            var revisions = expected.Select(static change => change.Revision).ToHashSet();
            Change[] seen = [.. Seen.Where(change => revisions.Contains(change.Revision) || !change.Key.StartsWith("gone.", StringComparison.Ordinal))];
            var same = expected.Zip(seen).TakeWhile(static pair => pair.First == pair.Second).Count();
            return same == expected.Length && same == seen.Length ? null
                : $"watcher {Name} saw {seen.ElementAtOrDefault(same)} for {expected.ElementAtOrDefault(same)}, as number {same} of {expected.Length}";
        }
    }
}
