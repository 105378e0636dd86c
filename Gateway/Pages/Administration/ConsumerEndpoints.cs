using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The page of one consumer, and the actions on consumers.</summary>
internal sealed class ConsumerEndpoints(
    JetStreamCalls jetStream, IChannelAdministration channels, IMessageAdministration messages, IClientAdministration clients, TimeProvider time)
{
    private const int MaxReaders = 50;

    public async Task<ConsumerReport> ReadAsync(ConsumerQuery query)
    {
        var (stream, name) = (query.Stream, query.Consumer);
        var info = await jetStream.RequestAsync("CONSUMER.INFO", stream, name);
        var key = ChannelKey.Parse(stream);
        var readers = await clients.ListAsync(new ReaderQuestion(key.Account, $"{key.Name}.{name}", (string?)info["config"]!["deliver_subject"]));
        var all = (await channels.CountAsync()).Channels;
        var channel = all.FirstOrDefault(one => one.Stream == stream);
        var letters = (string?)info["dead_letters"]?["stream"] is { } box ? key.Beside(box).ToString() : null;
        var counted = channel?.Readers.FirstOrDefault(reader => reader.IsConsumer && reader.Name == name);
        var position = counted is null ? null : ConsumerFindings.Align(counted, info);
        var oldest = position is null ? null : await FindOldestAsync(channel!.Channel, position);
        return new ConsumerReport
        {
            Stream = stream,
            Consumer = name,
            State = position is null ? null : ConsumerOverview.StateOf(position),
            Findings = [.. ConsumerFindings.Of(info, readers, position, all.FirstOrDefault(one => one.Stream == letters))],
            Oldest = oldest is null ? null : MessageReport.Of(oldest),
            Readers = [.. readers.Connections.Where(reader => query.Shows(reader.Account)).OrderBy(static reader => reader.PulledSecondsAgo).Take(MaxReaders)],
            Info = info,
        };
    }

    /// <summary>The oldest message that waits for its ack or, if none does, for its delivery.</summary>
    private async Task<ShownMessage?> FindOldestAsync(string channel, ReaderCount position)
    {
        var selection = new MessageSelection
        {
            From = position.FirstPending > 0 ? position.FirstPending : position.LastSent + 1,
            Subjects = position.Filters,
            Limit = 1,
            MaxPayloadBytes = ContentsQuery.MaxShownBytes,
        };
        return position.HasWork && await messages.ReadAsync(channel, selection) is { Messages: [var message] } ? message : null;
    }

    public async Task<AdminResult> CreateAsync(ConsumerConfigRequest request)
    {
        var (stream, name) = (request.Stream, request.Consumer);
        var config = ConfigChanges.Apply(new JsonObject { ["durable_name"] = name, ["ack_policy"] = "explicit" }, request.Config);
        var answer = await PutAsync(request, config, "create");
        return ConfigChanges.Done(request.DryRun ? $"This would create consumer {name} of {stream}." : $"Consumer {name} of {stream} is created.", answer);
    }

    public async Task<AdminResult> UpdateAsync(ConsumerConfigRequest request)
    {
        var (stream, name) = (request.Stream, request.Consumer);
        var info = await jetStream.RequestAsync("CONSUMER.INFO", stream, name);
        return await ConfigChanges.UpdateAsync($"Consumer {name} of {stream}", info, request.Config, config => PutAsync(request, config, "update"));
    }

    private Task<JsonObject> PutAsync(ConsumerRequest request, JsonObject config, string action)
    {
        var body = new JsonObject { ["stream_name"] = ChannelKey.Parse(request.Stream).Name, ["config"] = config, ["action"] = action };
        return jetStream.RequestAsync("CONSUMER.CREATE", request.Stream, request.Consumer, body, request.DryRun, request.Grant);
    }

    public async Task<AdminResult> PauseAsync(PauseConsumerRequest request)
    {
        var (stream, name) = (request.Stream, request.Consumer);
        var until = request.Until is null ? null : ReadEnd(request.Until);
        var isPaused = (bool?)(await jetStream.RequestAsync("CONSUMER.INFO", stream, name))["paused"] == true;
        if (until is null && !isPaused)
        {
            return new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Consumer {name} of {stream} is not paused." };
        }

        if (!request.DryRun)
        {
            await jetStream.RequestAsync("CONSUMER.PAUSE", stream, name, new JsonObject { ["pause_until"] = until });
        }

        return ConfigChanges.Done($"Consumer {name} of {stream} {(until is null ? "delivers again" : $"delivers nothing until {until}")}.");
    }

    private string ReadEnd(string text)
    {
        var now = time.GetUtcNow();
        var end = GoDuration.TryParse(text, out var pause) ? now + pause : RequestText.TryReadTime(text, out var moment) ? moment : now;
        return end.UtcTicks > now.UtcTicks
            ? GoFormat.Time(DateTimeOffset.FromUnixTimeSeconds(end.ToUnixTimeSeconds() + (end.Millisecond > 0 ? 1 : 0)))
            : throw new AdminRefusedException(
                AdminOutcome.Incomplete, $"\"{text}\" is neither a duration such as 90m nor a later time such as 2036-01-31T14:00Z.");
    }

    public async Task<AdminResult> DeleteAsync(ConsumerRequest request)
    {
        var (stream, name) = (request.Stream, request.Consumer);
        var info = await jetStream.RequestAsync("CONSUMER.INFO", stream, name);

        // From the census, since a user who may delete a consumer need not have the right to ask for its stream.
        var owner = (await channels.TryCountAsync(time))?.Channels.FirstOrDefault(channel => channel.Stream == stream);
        var isOfInterest = (string?)owner?.ReadConfig()?["retention"] == "interest";
        if (!request.DryRun)
        {
            await jetStream.RequestAsync("CONSUMER.DELETE", stream, name);
        }

        var left = ConfigChanges.Count((long)info["num_pending"]! + (long)info["num_ack_pending"]!, "message");
        var effect = request.DryRun ? $"This would delete consumer {name} of {stream}" : $"Consumer {name} of {stream} is deleted";
        return ConfigChanges.Done($"{effect} with its position, {left} before the end.") with
        {
            Warnings = isOfInterest ? [$"Stream {stream} keeps messages by interest, so those that no other consumer wants go too."] : [],
        };
    }
}

public sealed record ConsumerQuery : IAccountQuery, IAccountRequest
{
    /// <inheritdoc cref="StreamQuery.Stream"/>
    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    /// <summary>Limits the readers to the clients of this account.</summary>
    public string? Account { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Stream = account.Qualify(Stream), Account = account.Name };
}

/// <summary>The content of <c>/bayou/consumer</c>.</summary>
internal sealed record ConsumerReport : Report
{
    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    /// <summary>Null for a consumer whose position is in no log, such as an ordered one.</summary>
    public ConsumerHealth? State { get; init; }

    /// <summary>Sentences on why the consumer is late.</summary>
    public required IReadOnlyList<string> Findings { get; init; }

    /// <summary>The oldest message that it has not finished.</summary>
    public MessageReport? Oldest { get; init; }

    /// <summary>The connected clients that subscribe to it or have pulled from it.</summary>
    public required IReadOnlyList<ConnectedClient> Readers { get; init; }

    /// <summary>The answer of JetStream to <c>CONSUMER.INFO</c>.</summary>
    public required JsonObject Info { get; init; }
}

/// <summary>The body of <c>/bayou/consumers/delete</c>.</summary>
public record ConsumerRequest : StreamRequest, IAccountRequest
{
    public required string Consumer { get; init; }
}

/// <summary>The body of <c>/bayou/consumers/create</c> and <c>update</c>.</summary>
public sealed record ConsumerConfigRequest : ConsumerRequest, IAccountRequest
{
    /// <inheritdoc cref="StreamConfigRequest.Config"/>
    public JsonObject? Config { get; init; }

    /// <summary>The JSON text is searched, since JetStream ignores the case of field names.</summary>
    bool IAccountRequest.NamesStreamForLetters => Config?.ToJsonString().Contains("\"bayou.dead_letters\":", StringComparison.Ordinal) == true;
}

/// <summary>The body of <c>/bayou/consumers/pause</c>.</summary>
public sealed record PauseConsumerRequest : ConsumerRequest
{
    /// <summary>A time, or a duration from now; null ends a pause.</summary>
    public string? Until { get; init; }
}
