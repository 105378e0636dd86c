using System.CommandLine;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.OtherServers;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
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
            var all = await source.ListAsync(cancellation);
            var names = parse.GetValue(_streams) is { Length: > 0 } named ? named : all;
            if (names.Intersect(await target.ListAsync(cancellation), StringComparer.Ordinal).ToList() is { Count: > 0 } taken)
            {
                var reason = $"Nothing is copied, because {servers.Addresses} has streams of these names: {string.Join(' ', taken)}";
                return await console.FailAsync(reason, AdminExitCode.Refused);
            }

            await using var comparison = new CopyComparison(new ClientConnection(from), new ClientConnection(to), from.Opts.InboxPrefix, TimeProvider.System);
            return await CopyAsync(names, new Servers(source, target, [.. all]), comparison, cancellation);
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

    /// <summary>Continues after a stream that fails. Compares only when all are there, since a new stream can make its origin drop messages.</summary>
    private async Task<int> CopyAsync(string[] names, Servers servers, CopyComparison comparison, CancellationToken cancellation)
    {
        var (copied, failed) = (new Dictionary<string, ulong>(StringComparer.Ordinal), new SortedSet<string>(StringComparer.Ordinal));
        var infos = new OrderedDictionary<string, JsonNode>(StringComparer.Ordinal);
        foreach (var name in names)
        {
            await TryAsync(name, async () => infos[name] = await servers.Source.AskAsync($"STREAM.INFO.{name}", body: null, cancellation));
        }

        var isToNats = servers.Target.NatsVersion is not null;
        foreach (var (name, info) in infos.OrderBy(stream => TurnOf(stream.Value, isToNats)))
        {
            await TryAsync(name, async () =>
            {
                await RequireVersionAsync(name, info, servers, cancellation);
                (var line, copied[name]) = await CopyAsync(name, servers, cancellation);
                await console.Output.WriteLineAsync(PayloadText.Escape($"{name}: {line}"), CancellationToken.None);
            });
        }

        foreach (var (copy, origin) in isToNats ? await comparison.WaitForOriginsAsync(copied.ContainsKey, cancellation) : [])
        {
            var reason = $"{copy} has not reached its origin {origin} there, which would drop new messages";
            await TryAsync(copied.ContainsKey(copy) ? copy : origin, () => throw new IOException(reason));
        }

        foreach (var (name, last) in copied)
        {
            await TryAsync(name, async () =>
            {
                if (await comparison.FindDifferenceAsync(name, last, cancellation) is { } difference)
                {
                    throw new IOException(difference);
                }

                if (name == ServerStreams.MqttRetained && isToNats)
                {
                    var restored = await servers.Target.AskAsync($"STREAM.INFO.{name}", body: null, cancellation);
                    await servers.Target.ConvertRetainedAsync(CountOf(restored), cancellation);
                }
            });
        }

        return failed.Count == 0
            ? AdminExitCode.Done
            : await console.FailAsync($"Not whole; delete them there, and copy them again by name: {string.Join(' ', failed)}", AdminExitCode.Refused);

        async Task TryAsync(string name, Func<Task> step)
        {
            try
            {
                await step();
            }
            catch (IOException exception)
            {
                failed.Add(name);
                await console.Errors.WriteLineAsync(PayloadText.Escape($"{name}: {exception.Message}"), CancellationToken.None);
            }
        }
    }

    /// <summary>
    /// A stream of interest keeps messages for the mirrors and sources that it knows. Bayou knows them by their settings, so they come first. nats-server
    /// knows them by their consumers, so they follow their origins, and those that have messages left to take come before the others.
    /// </summary>
    private static int TurnOf(JsonNode info, bool isToNats)
    {
        var origins = (info["sources"] as JsonArray ?? []).Append(info["mirror"]).OfType<JsonNode>().ToList();
        return origins is [] ? 0
            : !isToNats ? -1
            : origins.Exists(static origin => origin["error"] is not null || (ulong?)origin["lag"] > 0) ? 1
            : 2;
    }

    private static async Task<(string Line, ulong Last)> CopyAsync(string name, Servers servers, CancellationToken cancellation)
    {
        await using var backup = new FileStream(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 4096, FileOptions.DeleteOnClose);
        var saved = await servers.Source.SaveAsync(name, backup, cancellation);
        var config = saved["config"]!.DeepClone();

        // nats-server restores only files, and would make an empty stream of one in memory.
        var wasInMemory = (string?)config["storage"] == "memory";
        config["storage"] = "file";
        backup.Position = 0;
        var (consumers, most) = ((long?)saved["state"]!["consumer_count"] ?? 0, (long?)config["max_consumers"] ?? 0);
        try
        {
            await servers.Target.RestoreAsync(name, config, saved["state"]!, backup, cancellation);
        }
        catch (IOException exception) when (most > 0 && consumers > most)
        {
            // Lowering that limit deletes no consumers, but a restore has to create them all.
            throw new IOException($"{exception.Message}. It has {consumers} consumers: raise its max_consumers to {consumers} first", exception);
        }

        // The limits and origins of the new stream act at once, so the counts may differ.
        var restored = await servers.Target.AskAsync($"STREAM.INFO.{name}", body: null, cancellation);
        var line = $"{Count("messages")} messages, {Count("consumer_count")} consumers{(wasInMemory ? ", now with file storage" : "")}";
        return (line, (ulong)saved["state"]!["last_seq"]!);

        string Count(string field) => ((ulong?)restored["state"]![field] ?? 0, (ulong?)saved["state"]![field] ?? 0) is var (there, here) && there == here
            ? $"{there}"
            : $"{there} of {here}";
    }

    /// <summary>Refuses a stream by which an older nats-server would do harm later, when the comparison is over.</summary>
    private static async Task RequireVersionAsync(string stream, JsonNode info, Servers servers, CancellationToken cancellation)
    {
        if (servers.Target.NatsVersion is not { Major: 2, Minor: < 14 and var minor })
        {
            return;
        }

        if (minor < 10 && stream == ServerStreams.MqttRetained)
        {
            throw new IOException("nats-server 2.9 would refuse all clients of MQTT beside it: use 2.10 or later, or go on without retained messages");
        }

        if (minor < 10 && info["config"]!["sources"] is JsonArray { Count: > 0 } && await MayMixSourceHeadersAsync(stream, info, servers, cancellation))
        {
            throw new IOException("nats-server 2.9 may lose the positions of its sources, and store their messages twice: use 2.10 or later");
        }

        // There, a source that cannot store a message gives up its consumer, and a stream of interest then drops what only that one wanted.
        foreach (var origin in (info["sources"] as JsonArray ?? []).Where(static origin => origin!["external"] is null && origin["error"] is not null))
        {
            var name = (string)origin!["name"]!;
            if (servers.SourceStreams.Contains(name) && await servers.Source.AskAsync($"STREAM.INFO.{name}", body: null, cancellation) is var other
                && (string?)other["config"]!["retention"] == "interest" && CountOf(other) > 0)
            {
                throw new IOException($"it has yet to take messages of {name}, which nats-server drops before 2.14: make room for them first");
            }
        }
    }

    /// <summary>
    /// nats-server 2.9 reads only its own short form of the header with a source's position. It goes on behind the last such message; if there is none, at
    /// the source's start sequence, or else by the time. In a stream with subjects of its own, the first and the last message need not be of a source.
    /// </summary>
    private static async Task<bool> MayMixSourceHeadersAsync(string stream, JsonNode info, Servers servers, CancellationToken cancellation)
    {
        var hasStart = info["config"]!["sources"]!.AsArray().Any(static source => (ulong?)source!["opt_start_seq"] > 0);
        return CountOf(info) > (hasStart ? 0UL : 1UL)
            && (info["config"]!["subjects"] is JsonArray { Count: > 0 }
                || ((hasStart || await IsShortAsync("seq", (ulong)info["state"]!["first_seq"]!)) && !await IsShortAsync("last_by_subj", ">")));

        async Task<bool> IsShortAsync(string key, JsonNode value)
        {
            var found = await servers.Source.AskAsync($"STREAM.MSG.GET.{stream}", new JsonObject { [key] = value }, cancellation);
            return HeaderBlock.FindText(Convert.FromBase64String((string?)found["message"]!["hdrs"] ?? ""), "Nats-Stream-Source"u8)?.Split(' ').Length == 2;
        }
    }

    private static ulong CountOf(JsonNode info) => (ulong?)info["state"]!["messages"] ?? 0;

    private sealed record Servers(StreamTransfer Source, StreamTransfer Target, HashSet<string> SourceStreams);
}
