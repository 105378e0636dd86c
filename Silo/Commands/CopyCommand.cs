using System.CommandLine;
using System.Text.Json.Nodes;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou copy</c>: copies the streams of an account to another server, each by a backup and a restore. Either may be a nats-server.</summary>
internal sealed class CopyCommand(MessagingConsole console)
{
    public const string Name = "copy";

    private readonly Option<string> _to = new("--to")
    {
        Description = "The server that gets the streams. Without a login of its own, or --to-creds, it gets none",
        HelpName = "url",
        Required = true,
    };
    private readonly Option<string?> _credentials = new("--to-creds") { Description = "A user's JWT and key for that server", HelpName = "file" };
    private readonly Argument<string[]> _streams = new("streams") { Description = "Names of streams (default: all)", Arity = ArgumentArity.ZeroOrMore };

    public Command Create()
    {
        var command = new Command(Name, "Copy streams, buckets and their consumers to another server, while no client uses them")
        {
            _to, _credentials, _streams,
        };
        command.SetAction((parse, cancellation) => console.ExecuteAsync(parse, (nats, ending) => CopyAsync(parse, nats, ending), cancellation));
        return console.Extend(command);
    }

    private async Task<int> CopyAsync(ParseResult parse, NatsConnection from, CancellationToken cancellation)
    {
        if (ServerUrls.Parse(parse.GetValue(_to)!) is not { } servers)
        {
            return await console.FailAsync("--to is no address such as nats://127.0.0.1:4222.", AdminExitCode.Usage);
        }

        await using var to = new NatsConnection(from.Opts with
        {
            Url = servers.Addresses,
            AuthOpts = parse.GetValue(_credentials) is { } file ? servers.Login with { CredsFile = file } : servers.Login,
        });
        await to.ConnectAsync();
        var (source, target) = (new StreamTransfer(from, parse.GetValue(console.Timeout)), new StreamTransfer(to, parse.GetValue(console.Timeout)));
        try
        {
            var names = parse.GetValue(_streams) is { Length: > 0 } named ? named : await source.ListAsync(cancellation);
            if (names.Intersect(await target.ListAsync(cancellation), StringComparer.Ordinal).ToList() is { Count: > 0 } taken)
            {
                var reason = $"Nothing is copied, because {servers.Addresses} has streams of these names: {string.Join(' ', taken)}";
                return await console.FailAsync(reason, AdminExitCode.Refused);
            }

            return await CopyAsync(names, source, target, cancellation);
        }
        catch (IOException exception)
        {
            return await console.FailAsync(exception.Message, AdminExitCode.Refused);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return await console.FailAsync("Interrupted: only the streams above are copied.", AdminExitCode.Refused);
        }
    }

    /// <summary>Continues after a stream that fails. At the end, checks whether the copied streams have received more messages.</summary>
    private async Task<int> CopyAsync(string[] names, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        var (copied, failed) = (new Dictionary<string, ulong>(StringComparer.Ordinal), new List<string>());
        foreach (var name in names)
        {
            try
            {
                var (line, last) = await CopyAsync(name, source, target, cancellation);
                copied[name] = last;
                await console.Output.WriteLineAsync(PayloadText.Escape($"{name}: {line}"));
            }
            catch (IOException exception)
            {
                failed.Add(name);
                await console.Errors.WriteLineAsync(PayloadText.Escape($"{name}: {exception.Message}"));
            }
        }

        foreach (var (name, last) in copied)
        {
            if (LastOf(await source.AskAsync($"STREAM.INFO.{name}", body: null, cancellation)) != last)
            {
                failed.Add(name);
                await console.Errors.WriteLineAsync(PayloadText.Escape($"{name}: it got more messages while it was copied"));
            }
        }

        return failed.Count == 0
            ? AdminExitCode.Done
            : await console.FailAsync($"Not whole; delete them there, and copy them again by name: {string.Join(' ', failed)}", AdminExitCode.Refused);
    }

    private static async Task<(string Line, ulong Last)> CopyAsync(string name, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        await using var backup = new FileStream(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 4096, FileOptions.DeleteOnClose);
        var saved = await source.SaveAsync(name, backup, cancellation);
        var config = saved["config"]!.DeepClone();

        // nats-server restores only files, and would make an empty stream of one in memory.
        var wasInMemory = (string?)config["storage"] == "memory";
        config["storage"] = "file";
        backup.Position = 0;
        await target.RestoreAsync(name, config, saved["state"]!, backup, cancellation);
        await RequirePositionsAsync(name, source, target, cancellation);

        // The limits and origins of the new stream act at once, so the counts may differ. A lower last sequence is always an error.
        var restored = await target.AskAsync($"STREAM.INFO.{name}", body: null, cancellation);
        var (messages, consumers) = (Count("messages"), Count("consumer_count"));
        return LastOf(restored) < LastOf(saved) ? throw new IOException($"the copy ends at sequence {LastOf(restored)}, and not at {LastOf(saved)}")
            : ($"{messages} messages, {consumers} consumers{(wasInMemory ? ", now with file storage" : "")}", LastOf(saved));

        string Count(string field) => ((ulong?)restored["state"]![field] ?? 0, (ulong?)saved["state"]![field] ?? 0) is var (there, here) && there == here
            ? $"{there}"
            : $"{there} of {here}";
    }

    /// <summary>nats-server starts a consumer with memory storage where its settings say, which for some is the present end of the stream.</summary>
    private static async Task RequirePositionsAsync(string stream, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        foreach (var consumer in await source.ListConsumersAsync(stream, cancellation))
        {
            var (name, config) = ((string)consumer["name"]!, consumer["config"]!);

            // Clients create their ordered consumers and watchers again.
            var lasts = config["durable_name"] is not null || (string?)config["ack_policy"] != "none";
            if (lasts && (bool?)config["mem_storage"] == true && (string?)config["deliver_policy"] is "new" or "last" or "last_per_subject"
                && OwedTo(consumer) is > 0 and var owed && OwedTo(await target.AskAsync($"CONSUMER.INFO.{stream}.{name}", body: null, cancellation)) < owed)
            {
                throw new IOException($"consumer {name} has memory storage, and would pass over messages there: let it finish its {owed} first, or delete it");
            }
        }

        static ulong OwedTo(JsonNode consumer) => ((ulong?)consumer["num_pending"] ?? 0) + ((ulong?)consumer["num_ack_pending"] ?? 0);
    }

    private static ulong LastOf(JsonNode info) => (ulong)info["state"]!["last_seq"]!;
}
