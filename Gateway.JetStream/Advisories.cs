using System.Text.Json.Serialization;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.JetStream;

/// <summary>Publishes advisories when streams and consumers are created, updated or deleted.</summary>
internal sealed class Advisories(InternalPublishers replies, string? domain, TimeProvider time)
{
    public void Tell(AdvisoryAction action, string stream, string? consumer = null)
    {
        var (kind, name) = consumer is null ? ("STREAM", stream) : ("CONSUMER", $"{stream}.{consumer}");
        var what = action switch { AdvisoryAction.Create => "CREATED", AdvisoryAction.Modify => "UPDATED", _ => "DELETED" };
        var advisory = new ActionAdvisory
        {
            Type = $"io.nats.jetstream.advisory.v1.{(consumer is null ? "stream" : "consumer")}_action",
            Id = Guid.NewGuid().ToString("N"),
            Timestamp = time.GetUtcNow(),
            Stream = stream,
            Consumer = consumer,
            Action = action,
            Domain = domain,
        };
        replies.SendWithHeaders($"$JS.EVENT.ADVISORY.{kind}.{what}.{name}", headers: [], ApiJson.Write(advisory));
    }
}

[JsonConverter(typeof(EnumName<AdvisoryAction>))]
internal enum AdvisoryAction
{
    Create,
    Modify,
    Delete,
}

internal sealed record ActionAdvisory
{
    public required string Type { get; init; }

    public required string Id { get; init; }

    public required DateTimeOffset Timestamp { get; init; }

    public required string Stream { get; init; }

    public string? Consumer { get; init; }

    public required AdvisoryAction Action { get; init; }

    public string? Domain { get; init; }
}
