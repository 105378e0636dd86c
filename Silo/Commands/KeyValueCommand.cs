using System.CommandLine;
using NATS.Client.JetStream;
using NATS.Client.KeyValueStore;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou kv</c>: looks into key-value buckets and changes them, as any client does.</summary>
internal sealed class KeyValueCommand
{
    public const string Name = "kv";

    private readonly MessagingConsole _console;
    private readonly Argument<string> _bucket = new("bucket") { Description = "The name of a bucket" };
    private readonly Argument<string> _key = new("key") { Description = "A key, such as orders.17" };
    private readonly Argument<string> _keys = new("keys")
    {
        Description = "Keys, with the wildcards * and > (default: all)",
        DefaultValueFactory = static _ => ">",
    };
    private readonly Argument<string?> _value = new("value")
    {
        Description = "Value (default: standard input)",
        DefaultValueFactory = static _ => null,
    };
    private readonly Argument<string?> _listed = new("bucket") { Description = "Lists the keys of this bucket", DefaultValueFactory = static _ => null };
    private readonly Option<int> _history = new("--history")
    {
        Description = "Number of values to keep for each key, 1 to 64",
        DefaultValueFactory = static _ => 1,
    };
    private readonly Option<TimeSpan> _maxAge = new("--ttl")
    {
        Description = "Time after which a value is removed, such as 90m",
        HelpName = "duration",
        CustomParser = static argument => OptionValues.Duration(argument) ?? default,
    };

    public KeyValueCommand(MessagingConsole console) => _console = console;

    public Command Create() => new(Name, "Key-value buckets: list, read, change and watch them")
    {
        Extend(new Command("add", "Create a bucket") { _bucket, _history, _maxAge }, AddAsync),
        Extend(new Command("list", "List all buckets, or the keys of one") { Aliases = { "ls" }, Arguments = { _listed } }, ListAsync),
        Extend(new Command("get", "Write the value of a key to standard output") { _bucket, _key }, GetAsync),
        Extend(new Command("put", "Store a value") { _bucket, _key, _value }, PutAsync),
        Extend(
            new Command("delete", "Delete a key; its history stays") { Aliases = { "rm", "del" }, Arguments = { _bucket, _key }, Options = { _console.Yes } },
            DeleteAsync),
        Extend(new Command("history", "Show earlier values of a key") { _bucket, _key }, ShowHistoryAsync),
        Extend(new Command("watch", "Show all values, then every change") { _bucket, _keys }, WatchAsync, isEndless: true),
    };

    private Command Extend(Command command, Func<ParseResult, NatsKVContext, CancellationToken, Task<int>> act, bool isEndless = false)
    {
        _console.Extend(command).SetAction((parse, cancellation) => _console.ExecuteAsync(
            parse,
            (nats, ending) => _console.ExecuteOnAsync(
                $"bucket {parse.GetValue(_bucket) ?? parse.GetValue(_listed)}",
                act(parse, new NatsKVContext(new NatsJSContext(nats)), ending),
                isEndless ? CancellationToken.None : cancellation),
            cancellation));
        return command;
    }

    private async Task<int> AddAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var name = parse.GetValue(_bucket)!;
        var config = new NatsKVConfig(name) { History = parse.GetValue(_history), MaxAge = parse.GetValue(_maxAge) };
        await buckets.CreateStoreAsync(config, cancellation);
        await _console.Output.WriteLineAsync($"Created bucket {PayloadText.Escape(name)}", CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> ListAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var names = parse.GetValue(_listed) is { } bucket
            ? (await buckets.GetStoreAsync(bucket, cancellation)).GetKeysAsync(cancellationToken: cancellation)
            : buckets.GetBucketNamesAsync(cancellation);
        await foreach (var name in names)
        {
            await _console.Output.WriteLineAsync(PayloadText.Escape(name), CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    private async Task<int> GetAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var (bucket, key) = (parse.GetValue(_bucket)!, parse.GetValue(_key)!);
        var store = await buckets.GetStoreAsync(bucket, cancellation);
        var found = await store.TryGetEntryAsync<byte[]>(key, cancellationToken: cancellation);
        if (!found.Success)
        {
            return await _console.FailAsync($"There is no key {key} in bucket {bucket}.", AdminExitCode.Refused);
        }

        await using var output = new StandardOutput();
        await output.WriteAsync(found.Value.Value, cancellation);
        if (!Console.IsOutputRedirected)
        {
            // In a terminal the prompt would stick to the value.
            await _console.Output.WriteLineAsync(CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    private async Task<int> PutAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var value = await PubCommand.ReadMessageAsync(parse.GetValue(_value), cancellation);
        var store = await buckets.GetStoreAsync(parse.GetValue(_bucket)!, cancellation);
        var revision = await store.PutAsync(parse.GetValue(_key)!, value, cancellationToken: cancellation);
        await _console.Output.WriteLineAsync(FormattableString.Invariant($"Stored revision {revision}"), CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> DeleteAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var (bucket, key) = (parse.GetValue(_bucket)!, parse.GetValue(_key)!);
        var store = await buckets.GetStoreAsync(bucket, cancellation);
        if (NatsKVStore.IsValidKey(key).Success && await LacksKeyAsync(buckets, bucket, key, cancellation))
        {
            // No failure: scripts delete keys without looking first.
            await _console.Output.WriteLineAsync(
                PayloadText.Escape($"There is no key {key} in bucket {bucket}, so nothing was deleted."), CancellationToken.None);
            return AdminExitCode.Done;
        }

        if (!await _console.MayDeleteAsync(parse, $"key {key} of bucket {bucket}", cancellation))
        {
            return AdminExitCode.Refused;
        }

        await store.DeleteAsync(key, cancellationToken: cancellation);
        await _console.Output.WriteLineAsync($"Deleted {PayloadText.Escape(key)}", CancellationToken.None);
        return AdminExitCode.Done;
    }

    /// <summary>Asks for the stream's info, since a user who may delete a key need not have the right to read it. A copy may not have the key yet.</summary>
    private static async Task<bool> LacksKeyAsync(NatsKVContext buckets, string bucket, string key, CancellationToken cancellation) =>
        (await buckets.JetStreamContext.GetStreamAsync($"KV_{bucket}", new() { SubjectsFilter = $"$KV.{bucket}.{key}" }, cancellation)).Info
            is { Config: { Mirror: null, Sources: null or { Count: 0 } }, State.Subjects: null or { Count: 0 } };

    private async Task<int> ShowHistoryAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var store = await buckets.GetStoreAsync(parse.GetValue(_bucket)!, cancellation);
        await foreach (var entry in store.HistoryAsync<byte[]>(parse.GetValue(_key)!, cancellationToken: cancellation))
        {
            await _console.Output.WriteLineAsync(Describe(entry), CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    private async Task<int> WatchAsync(ParseResult parse, NatsKVContext buckets, CancellationToken cancellation)
    {
        var store = await buckets.GetStoreAsync(parse.GetValue(_bucket)!, cancellation);
        await foreach (var entry in store.WatchAsync<byte[]>(parse.GetValue(_keys)!, cancellationToken: cancellation))
        {
            await _console.Output.WriteLineAsync(Describe(entry), CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    private static string Describe(NatsKVEntry<byte[]> entry)
    {
        var place = FormattableString.Invariant($"{entry.Revision} {entry.Created.UtcDateTime:yyyy-MM-dd HH:mm:ss.fff}Z");
        return $"[{PayloadText.Escape(entry.Key)} {place}] {(entry.Operation == NatsKVOperation.Put ? PayloadText.Of(entry.Value) : "deleted")}";
    }
}
