using System.CommandLine;
using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces.Streams;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou copy</c>: copies the streams of an account to another server, each by a backup and a restore. Either may be a nats-server.</summary>
internal sealed class CopyCommand(MessagingConsole console)
{
    public const string Name = "copy";

    /// <summary>The servers remove expired messages at different moments, so the counts are compared this often, with a pause in between.</summary>
    private const int MaxComparisons = 30;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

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

    /// <summary>Continues after a stream that fails. At the end, checks whether the copied streams have got more messages, or their copies lack some.</summary>
    private async Task<int> CopyAsync(string[] names, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        var (copied, failed) = (new Dictionary<string, ulong>(StringComparer.Ordinal), new List<string>());
        foreach (var name in names)
        {
            try
            {
                var (line, last) = await CopyAsync(name, source, target, cancellation);
                copied[name] = last;
                await console.Output.WriteLineAsync(PayloadText.Escape($"{name}: {line}"), CancellationToken.None);
            }
            catch (IOException exception)
            {
                failed.Add(name);
                await console.Errors.WriteLineAsync(PayloadText.Escape($"{name}: {exception.Message}"), CancellationToken.None);
            }
        }

        foreach (var (name, last) in copied)
        {
            if (await FindDifferenceAsync(name, last, source, target, cancellation) is { } difference)
            {
                failed.Add(name);
                await console.Errors.WriteLineAsync(PayloadText.Escape($"{name}: {difference}"), CancellationToken.None);
            }
        }

        return failed.Count == 0
            ? AdminExitCode.Done
            : await console.FailAsync($"Not whole; delete them there, and copy them again by name: {string.Join(' ', failed)}", AdminExitCode.Refused);
    }

    /// <summary>A restore can succeed and still drop messages, as nats-server does with some that have a TTL of their own or follow a first_seq.</summary>
    private static async Task<string?> FindDifferenceAsync(
        string name, ulong last, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        var there = CountOf(await target.AskAsync($"STREAM.INFO.{name}", body: null, cancellation));
        for (var comparisons = 1; ; comparisons++)
        {
            var here = await source.AskAsync($"STREAM.INFO.{name}", body: null, cancellation);
            if (LastOf(here) != last)
            {
                return "it got more messages while it was copied";
            }

            if (CountOf(here) <= there || comparisons == MaxComparisons)
            {
                return CountOf(here) <= there ? null : $"the other server has kept only {there} of its {CountOf(here)} messages";
            }

            await Task.Delay(Pause, TimeProvider.System, cancellation);
        }
    }

    private static async Task<(string Line, ulong Last)> CopyAsync(string name, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        await RequireVersionAsync(name, source, target, cancellation);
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
        if (name == ServerStreams.MqttRetained && target.NatsVersion is not null)
        {
            await target.ConvertRetainedAsync(CountOf(restored), cancellation);
        }

        var (messages, consumers) = (Count("messages"), Count("consumer_count"));
        return LastOf(restored) < LastOf(saved) ? throw new IOException($"the copy ends at sequence {LastOf(restored)}, and not at {LastOf(saved)}")
            : ($"{messages} messages, {consumers} consumers{(wasInMemory ? ", now with file storage" : "")}", LastOf(saved));

        string Count(string field) => ((ulong?)restored["state"]![field] ?? 0, (ulong?)saved["state"]![field] ?? 0) is var (there, here) && there == here
            ? $"{there}"
            : $"{there} of {here}";
    }

    /// <summary>Refuses a stream that an older nats-server would restore and count in full, and then not serve.</summary>
    private static async Task RequireVersionAsync(string stream, StreamTransfer source, StreamTransfer target, CancellationToken cancellation)
    {
        if (target.NatsVersion is not { Major: 2, Minor: < 14 and var minor })
        {
            return;
        }

        var info = await source.AskAsync($"STREAM.INFO.{stream}", body: null, cancellation);
        if (minor < 10 && stream == ServerStreams.MqttRetained)
        {
            throw new IOException("nats-server 2.9 would refuse all clients of MQTT beside it: use 2.10 or later, or go on without retained messages");
        }

        if (minor < 10 && CountOf(info) > 0 && (ulong)info["state"]!["first_seq"]! + CountOf(info) <= LastOf(info))
        {
            throw new IOException("nats-server 2.9 cannot read the messages behind a deleted one: use 2.10 or later");
        }

        // There, a source that cannot store a message gives up its consumer, and a stream of interest then drops what only that one wanted.
        foreach (var origin in (info["sources"] as JsonArray ?? []).Where(static origin => origin!["external"] is null && origin["error"] is not null))
        {
            var name = (string)origin!["name"]!;
            if ((await source.ListAsync(cancellation)).Contains(name, StringComparer.Ordinal)
                && await source.AskAsync($"STREAM.INFO.{name}", body: null, cancellation) is var other
                && (string?)other["config"]!["retention"] == "interest" && CountOf(other) > 0)
            {
                throw new IOException($"it has yet to take messages of {name}, which nats-server drops before 2.14: make room for them first");
            }
        }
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

    private static ulong CountOf(JsonNode info) => (ulong?)info["state"]!["messages"] ?? 0;

    private static ulong LastOf(JsonNode info) => (ulong)info["state"]!["last_seq"]!;
}
