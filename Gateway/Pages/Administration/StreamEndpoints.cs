using System.Text.Json.Nodes;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The page of one stream, and the actions on streams.</summary>
internal sealed class StreamEndpoints(
    JetStreamCalls jetStream, IMessageAdministration messages, IChannelAdministration channels, CurrentSettings settings, TimeProvider time,
    StreamHistory? history = null)
{
    private const int MaxNamed = 5;

    public async Task<StreamReport> ReadAsync(StreamQuery query)
    {
        var name = query.Stream;
        var info = await jetStream.RequestAsync("STREAM.INFO", name);
        var samples = history is not null && await messages.FindChannelAsync(name) is { } channel ? history.Of(channel) : ([], []);
        return new StreamReport { Stream = name, Info = info, Rates = samples.Rates, Lags = samples.Lags };
    }

    public async Task<AdminResult> CreateAsync(StreamConfigRequest request)
    {
        var name = request.Stream;
        var config = ConfigChanges.Apply(new JsonObject { ["name"] = ChannelKey.Parse(name).Name }, request.Config);
        var answer = await jetStream.RequestAsync("STREAM.CREATE", name, body: config, dryRun: request.DryRun, grant: request.Grant);
        config = request.DryRun ? config : answer["config"]!.AsObject();
        var stored = config["subjects"] is JsonArray { Count: > 0 } list ? string.Join(", ", list) : null;
        var message = request.DryRun
            ? $"This would create stream {name}{(stored is null ? "" : $", which stores {stored}")}."
            : $"Stream {name} is created{(stored is null ? "" : $", and stores {stored}")}.";
        var result = ConfigChanges.Done(message, answer);
        return name != ChannelKey.Parse(name).Name || settings.Options.HasGlobalClients ? result : result with
        {
            Warnings = [.. result.Warnings, $"It is in the global account, which has no users here. For a stream of another account write ACCOUNT/{name}."],
        };
    }

    public async Task<AdminResult> UpdateAsync(StreamConfigRequest request)
    {
        var name = request.Stream;
        var info = await jetStream.RequestAsync("STREAM.INFO", name);
        var (home, target) = ((string?)info["cluster"]?["name"], (string?)info["move"]?["cluster"]);
        if (target is not null)
        {
            // A stream that moves shows its old placement, so naming the old home would seem to change nothing.
            (info["config"]!["placement"] ??= new JsonObject())["cluster"] = target;
        }

        var result = await ConfigChanges.UpdateAsync($"Stream {name}", info, request.Config, config =>
            target is null || (config["placement"] as JsonObject)?["cluster"]?.ToString() == home
                ? jetStream.RequestAsync("STREAM.UPDATE", name, body: config, dryRun: request.DryRun, grant: request.Grant)
                : throw new AdminRefusedException(
                    AdminOutcome.Refused,
                    $"Stream {name} is moving to cluster {target}. Wait for that, or cancel the move with the placement {{\"cluster\":\"{home}\"}}."));
        return result with { Warnings = [.. result.Warnings, .. StreamLosses.Of(info, request, time.GetUtcNow())] };
    }

    public async Task<AdminResult> PurgeAsync(PurgeStreamRequest request)
    {
        // JetStream reads an empty subject as no filter, and would remove everything.
        if (request.Subject is { } subject && string.IsNullOrWhiteSpace(subject))
        {
            throw new AdminRefusedException(AdminOutcome.Incomplete, "The subject is empty. To remove the messages of all subjects, leave it out.");
        }

        var name = request.Stream;

        // JetStream reads a bound of 0 as none, and would remove everything.
        var held = request.Before is 0 or 1 ? 0 : await CountAsync(name, request.DryRun ? request.Subject : null);
        var body = new JsonObject { ["filter"] = request.Subject, ["seq"] = request.Before, ["keep"] = request.Keep };
        var count = request.DryRun || held == 0 ? held : (long)(await jetStream.RequestAsync("STREAM.PURGE", name, body: body))["purged"]!;
        var isBound = request.DryRun && request is not { Subject: null, Before: null, Keep: null };
        var lost = (isBound ? "up to " : "") + ConfigChanges.Count(count, "message") + (request.Subject is null ? "" : $" on {request.Subject}");
        return count == 0
            ? new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Stream {name} holds no such messages." }
            : ConfigChanges.Done($"{(request.DryRun ? $"This would remove {lost} of stream {name}" : $"Stream {name} loses {lost}")}. Its consumers stay.");
    }

    public async Task<AdminResult> DeleteAsync(StreamRequest request)
    {
        var name = request.Stream;

        // The count runs beside the deletion, so that a silent server does not use up the time of the request.
        var counting = channels.TryCountAsync(time);
        var state = await ReadStateAsync(name);
        if (!request.DryRun)
        {
            await jetStream.RequestAsync("STREAM.DELETE", name);
        }

        var effect = request.DryRun ? $"This would delete stream {name}" : $"Stream {name} is deleted";
        List<string> dependents = await counting is { } census ? [.. FindDependents(name, census)] : [];
        if (state is null)
        {
            return ConfigChanges.Done($"{effect}.") with
            {
                Warnings = [$"Stream {name} does not answer. All its messages and consumers are lost, also if its servers come back.", .. dependents],
            };
        }

        var (held, consumers) = (ConfigChanges.Count((long)state["messages"]!, "message"), ConfigChanges.Count((long)state["consumer_count"]!, "consumer"));
        return ConfigChanges.Done($"{effect}, with {held} and {consumers}.") with { Warnings = dependents };
    }

    /// <summary>The messages of some subjects; those of all subjects for null, or if more match than one answer lists.</summary>
    private async Task<long> CountAsync(string stream, string? subject)
    {
        var info = await jetStream.RequestAsync("STREAM.INFO", stream, body: subject is null ? null : new JsonObject { ["subjects_filter"] = subject });
        var listed = info["state"]!["subjects"]?.AsObject() ?? [];
        return subject is null || (int?)info["total"] > listed.Count ? (long)info["state"]!["messages"]! : listed.Sum(static one => (long)one.Value!);
    }

    /// <summary>Warnings about the consumers and streams that cannot go on without a stream.</summary>
    private static IEnumerable<string> FindDependents(string name, Census census)
    {
        var key = ChannelKey.Parse(name);
        var others = census.Channels.Where(other => other.Stream != name && ChannelKey.Parse(other.Stream).Account == key.Account).ToList();
        var writers = others.SelectMany(other => other.Readers.Where(reader => reader.IsConsumer && reader.DeadLetters == name)
            .Select(reader => $"consumer {reader.Name} of {other.Stream}")).ToList();
        if (writers.Count > 0)
        {
            yield return $"Without it, dead letters cannot be stored for {Some(writers)}.";
        }

        if (others.Where(other => other.ReadConfig() is { } config && OriginsOf(config).Any(origin => origin == key.Name)).ToList() is [_, ..] copies)
        {
            yield return $"Without it, nothing more is copied from it to {Some(copies.ConvertAll(static copy => copy.Stream))}.";
        }

        static IEnumerable<string?> OriginsOf(JsonNode config) => (config["sources"] as JsonArray ?? []).Append(config["mirror"])
            .Where(static origin => origin?["external"] is null).Select(static origin => (string?)origin?["name"]);

        static string Some(List<string> names) =>
            string.Join(", ", names.Order(StringComparer.Ordinal).Take(MaxNamed)) + (names.Count > MaxNamed ? $" and {names.Count - MaxNamed} more" : "");
    }

    /// <summary>Returns null if the stream exists but cannot answer now.</summary>
    private async Task<JsonNode?> ReadStateAsync(string name)
    {
        try
        {
            return (await jetStream.RequestAsync("STREAM.INFO", name))["state"];
        }
        catch (AdminRefusedException refusal) when (refusal.Result.Outcome == AdminOutcome.Unavailable)
        {
            if (await messages.FindChannelAsync(name) is null)
            {
                throw;
            }

            return null;
        }
    }
}

public sealed record StreamQuery : IAccountRequest
{
    /// <summary>ACCOUNT/NAME in an account.</summary>
    public required string Stream { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Stream = account.Qualify(Stream) };
}

/// <summary>The content of <c>/bayou/stream</c>.</summary>
internal sealed record StreamReport : Report
{
    public required string Stream { get; init; }

    /// <summary>The answer of JetStream to <c>STREAM.INFO</c>.</summary>
    public required JsonObject Info { get; init; }

    /// <summary>Messages stored per second, every five seconds and oldest first; empty where the server has no dashboard.</summary>
    public required IReadOnlyList<double> Rates { get; init; }

    /// <summary>The lag of the consumer that was farthest behind, at the same times.</summary>
    public required IReadOnlyList<ulong> Lags { get; init; }
}

/// <summary>The body of <c>/bayou/streams/delete</c>.</summary>
public record StreamRequest : ActionBody, IAccountRequest
{
    public required string Stream { get; init; }

    /// <summary>Where the caller may publish; null for everywhere. The server sets it, so it is no part of the JSON.</summary>
    internal PublishGrant? Grant { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Stream = account.Qualify(Stream) };
}

/// <summary>The body of <c>/bayou/streams/create</c> and <c>update</c>.</summary>
public sealed record StreamConfigRequest : StreamRequest
{
    /// <summary>The fields of JetStream's configuration to set; the others keep their values.</summary>
    public JsonObject? Config { get; init; }
}

/// <summary>The body of <c>/bayou/streams/purge</c>; without a bound all messages are removed.</summary>
public sealed record PurgeStreamRequest : StreamRequest
{
    public string? Subject { get; init; }

    /// <summary>Messages below this sequence are removed.</summary>
    public ulong? Before { get; init; }

    /// <summary>Number of the newest messages to keep.</summary>
    public ulong? Keep { get; init; }
}
