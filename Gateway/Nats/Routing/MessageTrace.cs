using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Collects the steps of one traced message through this server, for the event that <c>nats trace</c> shows.</summary>
/// <param name="router">The account in which the message arrived, and the event is published.</param>
/// <param name="time">The clock.</param>
internal sealed class MessageTrace(SubjectRouter router, TimeProvider time)
{
    /// <summary>Beginning of all headers that steer a trace.</summary>
    public const string HeaderPrefix = "Nats-Trace-";

    private const int ClientKind = 0;
    private const int RouteKind = 1;
    private const int GatewayKind = 2;
    private const int LeafKind = 4;

    private readonly List<TraceStep> _steps = [];

    public SubjectRouter Router => router;

    /// <summary>Subject of the event; null for a probe that asks for none.</summary>
    public required string? Destination { get; init; }

    /// <summary>Whether the message only probes its path (<c>Nats-Trace-Only</c>), and is neither delivered nor stored.</summary>
    public bool IsProbe { get; init; }

    /// <summary>Other servers that got the message and send an event of their own.</summary>
    public int Hops { get; private set; }

    /// <summary>The number under which the message came from another server; null at its first server.</summary>
    public string? Hop { get; set; }

    /// <summary>Numbers the next copy for another server: <c>2</c> at the first server, <c>2.1</c> at the next.</summary>
    public string NextHop() => string.Create(CultureInfo.InvariantCulture, $"{Hop}{(Hop is null ? "" : ".")}{++Hops}");

    public static bool IsAskedFor(ReadOnlySpan<byte> headers) => headers.IndexOf("\r\nNats-Trace-"u8) >= 0;

    public void OnArrived(Connection publisher, ReadOnlySpan<byte> subject, string? error) =>
        Add(StepOf("in", publisher) with { Acc = Encoding.UTF8.GetString(router.Account), Subj = Encoding.UTF8.GetString(subject), Error = error });

    public void OnMapped(ReadOnlySpan<byte> subject) => Add(new TraceStep("sm") { To = Encoding.UTF8.GetString(subject) });

    public void OnExported(string account, ReadOnlySpan<byte> subject) => Add(new TraceStep("se") { Acc = account, To = Encoding.UTF8.GetString(subject) });

    public void OnImported(string account, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to) =>
        Add(new TraceStep("si") { Acc = account, From = Encoding.UTF8.GetString(from), To = Encoding.UTF8.GetString(to) });

    public void OnStored(TracedStore store) => Add(new TraceStep("js") { Stream = store.Stream, Subject = store.Subject, Error = store.Error });

    public void OnDelivered(ClientSubscription subscription, string? error) => Add(StepOf("eg", subscription.Connection) with
    {
        Acc = subscription.Connection.Subscriptions.Router == router ? null : subscription.Connection.AccountName,
        Sub = Encoding.UTF8.GetString(subscription.Subject),
        Queue = subscription.QueueGroup is { } group ? Encoding.UTF8.GetString(group) : null,
        Error = error,
    });

    public void OnRelayed(Connection route, string? hop, string? error) => Add(StepOf("eg", route) with { Hop = hop, Error = error });

    /// <summary>The event for a message with these headers and this size.</summary>
    public byte[] ToEvent(TracedServer server, ReadOnlySpan<byte> headers, int size)
    {
        var lines = Encoding.UTF8.GetString(headers).Split("\r\n").Skip(1).Select(static line => line.Split(':', 2)).Where(static parts => parts.Length == 2);
        var header = lines.GroupBy(static parts => parts[0], static parts => parts[1].Trim(), StringComparer.Ordinal)
            .ToDictionary(static values => values.Key, static values => values.ToArray(), StringComparer.Ordinal);
        return JsonSerializer.SerializeToUtf8Bytes(new TraceEvent(server, new(header, size), Hops > 0 ? Hops : null, _steps), TraceJson.Default.TraceEvent);
    }

    private static TraceStep StepOf(string type, Connection connection) => new(type)
    {
        Kind = connection.Kind switch
        {
            ConnectionKind.Route => RouteKind,
            ConnectionKind.SuperCluster => GatewayKind,
            ConnectionKind.Leaf => LeafKind,
            _ => ClientKind,
        },
        Cid = connection.Id.Value,
        Name = connection.RemoteName,
    };

    private void Add(TraceStep step) => _steps.Add(step with { Ts = time.GetUtcNow() });
}

/// <summary>The server that sends a trace's event.</summary>
internal sealed record TracedServer(string Name, string Host, string Id, string? Cluster, string Ver, bool Jetstream, DateTimeOffset Time);

internal sealed record TraceEvent(TracedServer Server, TracedRequest Request, int? Hops, IReadOnlyList<TraceStep> Events);

internal sealed record TracedRequest(Dictionary<string, string[]> Header, int Msgsize);

/// <summary>One step of a message, with nats-server's names. Each type has only some of the fields.</summary>
internal sealed record TraceStep(string Type)
{
    public DateTimeOffset Ts { get; init; }
    public int? Kind { get; init; }
    public ulong? Cid { get; init; }
    public string? Name { get; init; }
    public string? Hop { get; init; }
    public string? Acc { get; init; }
    public string? Subj { get; init; }
    public string? From { get; init; }
    public string? To { get; init; }
    public string? Stream { get; init; }
    public string? Subject { get; init; }
    public string? Sub { get; init; }
    public string? Queue { get; init; }
    public string? Error { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TraceEvent))]
internal sealed partial class TraceJson : JsonSerializerContext;
