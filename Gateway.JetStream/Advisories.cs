using System.Text.Json.Serialization;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream;

/// <summary>Publishes an account's advisories about its streams and consumers.</summary>
internal sealed class Advisories(InternalPublishers replies, string account, string? domain, TimeProvider time)
{
    /// <summary>Announces that a stream or a consumer was created, updated or deleted.</summary>
    public void Tell(AdvisoryAction action, string stream, string? consumer = null)
    {
        var what = action switch { AdvisoryAction.Create => "CREATED", AdvisoryAction.Modify => "UPDATED", _ => "DELETED" };
        Send(what, Create(consumer is null ? "stream_action" : "consumer_action", stream, consumer) with { Action = action });
    }

    /// <summary>Announces a change of a consumer's pause or pin.</summary>
    public void Tell(ConsumerSettings consumer, ConsumerEvent what, ConsumerPin? pin)
    {
        var (stream, name) = (consumer.Stream, consumer.Name);
        switch (what)
        {
            case ConsumerEvent.Paused or ConsumerEvent.Resumed:
                var until = UnixTime.FromNanoseconds(consumer.PausedUntil);
                Send("PAUSE", Create("consumer_pause", stream, name) with { Paused = what == ConsumerEvent.Paused, PauseUntil = until });
                break;
            case ConsumerEvent.Pinned:
                Send("PINNED", Create("consumer_group_pinned", stream, name) with { Account = account, Group = pin!.Group, PinnedId = pin.Id });
                break;
            default:
                var reason = what == ConsumerEvent.PinTimedOut ? "timeout" : "admin";
                Send("UNPINNED", Create("consumer_group_unpinned", stream, name) with { Account = account, Group = pin!.Group, Reason = reason });
                break;
        }
    }

    /// <summary>Announces that an atomic batch was given up before its commit.</summary>
    public void TellAbandoned(string stream, string batch, string reason) =>
        Send("BATCH_ABANDONED", Create("stream_batch_abandoned", stream, consumer: null) with { Account = account, Batch = batch, Reason = reason });

    private Advisory Create(string type, string stream, string? consumer) => new()
    {
        Type = $"io.nats.jetstream.advisory.v1.{type}",
        Id = Guid.NewGuid().ToString("N"),
        Timestamp = time.GetUtcNow(),
        Stream = stream,
        Consumer = consumer,
        Domain = domain,
    };

    private void Send(string what, Advisory advisory) => replies.SendWithHeaders(
        advisory.Consumer is { } consumer
            ? $"$JS.EVENT.ADVISORY.CONSUMER.{what}.{advisory.Stream}.{consumer}"
            : $"$JS.EVENT.ADVISORY.STREAM.{what}.{advisory.Stream}",
        headers: [],
        ApiJson.Write(advisory));
}

[JsonConverter(typeof(EnumName<AdvisoryAction>))]
internal enum AdvisoryAction
{
    Create,
    Modify,
    Delete,
}

/// <summary>An advisory. Each kind has only some of the optional fields.</summary>
internal sealed record Advisory
{
    public required string Type { get; init; }

    public required string Id { get; init; }

    public required DateTimeOffset Timestamp { get; init; }

    public required string Stream { get; init; }

    public string? Consumer { get; init; }

    public AdvisoryAction? Action { get; init; }

    public string? Account { get; init; }

    public bool? Paused { get; init; }

    public DateTimeOffset? PauseUntil { get; init; }

    public string? Group { get; init; }

    public string? PinnedId { get; init; }

    public string? Batch { get; init; }

    public string? Reason { get; init; }

    public string? Domain { get; init; }
}
