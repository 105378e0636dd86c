using System.CommandLine;
using System.Globalization;
using System.IO.Pipelines;
using NATS.Client.JetStream;
using NATS.Client.ObjectStore;
using NATS.Client.ObjectStore.Models;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou object</c>: puts files into object stores and gets them back, as any client does.</summary>
internal sealed class ObjectCommand
{
    public const string Name = "object";

    private const string StreamPrefix = "OBJ_";

    private readonly MessagingConsole _console;
    private readonly Argument<string> _store = new("store") { Description = "The name of an object store" };
    private readonly Argument<string?> _listed = new("store") { Description = "Lists the objects of this store", DefaultValueFactory = static _ => null };
    private readonly Argument<string> _object = new("name") { Description = "The name of an object" };
    private readonly Argument<string> _file = new("file") { Description = "The file to put" };
    private readonly Option<string?> _givenName = new("--name") { Description = "Name of the object (default: name of the file)", HelpName = "name" };
    private readonly Option<string?> _output = new("--output", "-o") { Description = "File to write (default: standard output)", HelpName = "file" };

    public ObjectCommand(MessagingConsole console) => _console = console;

    public Command Create() => new(Name, "Object stores: list, put and get files")
    {
        Extend(new Command("add", "Create an object store") { _store }, AddAsync),
        Extend(new Command("list", "List all stores, or the objects of one") { Aliases = { "ls" }, Arguments = { _listed } }, ListAsync),
        Extend(new Command("put", "Store a file") { _store, _file, _givenName }, PutAsync),
        Extend(new Command("get", "Get an object and check its digest") { _store, _object, _output }, GetAsync),
        Extend(new Command("delete", "Delete an object") { Aliases = { "rm" }, Arguments = { _store, _object }, Options = { _console.Yes } }, DeleteAsync),
        Extend(new Command("watch", "Show all objects, then every change") { _store }, WatchAsync, isEndless: true),
    };

    private Command Extend(Command command, Func<ParseResult, NatsObjContext, CancellationToken, Task<int>> act, bool isEndless = false)
    {
        _console.Extend(command).SetAction((parse, cancellation) => _console.ExecuteAsync(
            parse,
            (nats, ending) => _console.ExecuteOnAsync(
                $"object store {parse.GetValue(_store) ?? parse.GetValue(_listed)}",
                NameMissingAsync(parse, act(parse, new NatsObjContext(new NatsJSContext(nats)), ending)),
                isEndless ? CancellationToken.None : cancellation),
            cancellation));
        return command;
    }

    private async Task<int> NameMissingAsync(ParseResult parse, Task<int> acting)
    {
        try
        {
            return await acting;
        }
        catch (NatsObjNotFoundException)
        {
            return await _console.FailAsync($"There is no object {parse.GetValue(_object)} in store {parse.GetValue(_store)}.", AdminExitCode.Refused);
        }
    }

    private async Task<int> AddAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        var name = parse.GetValue(_store)!;
        await stores.CreateObjectStoreAsync(name, cancellation);
        await _console.Output.WriteLineAsync($"Created object store {PayloadText.Escape(name)}", CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> ListAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        if (parse.GetValue(_listed) is not { } listed)
        {
            await foreach (var stream in stores.JetStreamContext.ListStreamNamesAsync("$O.>", cancellation))
            {
                if (stream.StartsWith(StreamPrefix, StringComparison.Ordinal))
                {
                    await _console.Output.WriteLineAsync(PayloadText.Escape(stream[StreamPrefix.Length..]), CancellationToken.None);
                }
            }

            return AdminExitCode.Done;
        }

        var store = await stores.GetObjectStoreAsync(listed, cancellation);
        var table = new TextTable("NAME", "BYTES", "CHANGED");
        await foreach (var found in store.ListAsync(cancellationToken: cancellation))
        {
            table.Add(PayloadText.Escape(found.Name), found.Size.ToString(CultureInfo.InvariantCulture), TimeOf(found));
        }

        await _console.Output.WriteAsync(table.ToString(), CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> PutAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        var path = parse.GetValue(_file)!;
        if (!File.Exists(path))
        {
            return await _console.FailAsync($"There is no file {path}.", AdminExitCode.Refused);
        }

        var store = await stores.GetObjectStoreAsync(parse.GetValue(_store)!, cancellation);
        await using var content = File.OpenRead(path);
        var stored = await store.PutAsync(parse.GetValue(_givenName) ?? Path.GetFileName(path), content, cancellationToken: cancellation);
        await _console.Output.WriteLineAsync(
            FormattableString.Invariant($"Stored {stored.Size} bytes as {PayloadText.Escape(stored.Name)}"), CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> GetAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        var (bucket, name) = (parse.GetValue(_store)!, parse.GetValue(_object)!);
        var store = await stores.GetObjectStoreAsync(bucket, cancellation);

        // An object that is missing must leave the file as it is.
        await store.GetInfoAsync(name, cancellationToken: cancellation);
        await using Stream target = parse.GetValue(_output) is { } path ? File.Create(path) : new StandardOutput();

        // The library never returns after a write of its own has failed, so it gets a target that cannot fail.
        var pipe = new Pipe();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _ = FetchAsync(ending.Token);
        try
        {
            await pipe.Reader.CopyToAsync(target, cancellation);
            return AdminExitCode.Done;
        }
        finally
        {
            await ending.CancelAsync();
        }

        async Task FetchAsync(CancellationToken ended)
        {
            try
            {
                await store.GetAsync(name, pipe.Writer.AsStream(leaveOpen: true), leaveOpen: true, ended);
                await pipe.Writer.CompleteAsync();
            }
            catch (Exception exception)
            {
                // The reader gets it.
                await pipe.Writer.CompleteAsync(exception);
            }
        }
    }

    private async Task<int> DeleteAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        var store = await stores.GetObjectStoreAsync(parse.GetValue(_store)!, cancellation);
        if (!await _console.MayDeleteAsync(parse, $"object {parse.GetValue(_object)} of store {parse.GetValue(_store)}", cancellation))
        {
            return AdminExitCode.Refused;
        }

        await store.DeleteAsync(parse.GetValue(_object)!, cancellation);
        await _console.Output.WriteLineAsync($"Deleted {PayloadText.Escape(parse.GetValue(_object)!)}", CancellationToken.None);
        return AdminExitCode.Done;
    }

    private async Task<int> WatchAsync(ParseResult parse, NatsObjContext stores, CancellationToken cancellation)
    {
        var store = await stores.GetObjectStoreAsync(parse.GetValue(_store)!, cancellation);
        await foreach (var change in store.WatchAsync(cancellationToken: cancellation))
        {
            var what = change.Deleted ? "deleted" : FormattableString.Invariant($"{change.Size} bytes");
            await _console.Output.WriteLineAsync($"[{PayloadText.Escape(change.Name)} {TimeOf(change)}] {what}", CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    private static string TimeOf(ObjectMetadata found) => FormattableString.Invariant($"{found.MTime.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z");
}
