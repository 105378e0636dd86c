using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// The sender of a request from another account, as in nats-server's <c>Nats-Request-Info</c> header: the account and, if the importer shares them, the
/// client's details.
/// </summary>
public sealed record RequestInfo
{
    private const string Header = "Nats-Request-Info";
    private const string Version = "NATS/1.0";

    /// <summary>Characters after which some client libraries begin a new line.</summary>
    private static readonly char[] LineBreaks = [.. Enumerable.Range('\n', ' ' - '\n').Select(static code => (char)code)];

    public string? Start { get; init; }
    public string? Host { get; init; }
    public ulong? Id { get; init; }
    public required string Acc { get; init; }
    public string? Svc { get; init; }
    public string? User { get; init; }
    public string? Name { get; init; }
    public string? Lang { get; init; }
    public string? Ver { get; init; }
    public long? Rtt { get; init; }
    public string? Server { get; init; }
    public string? Cluster { get; init; }
    public string? Stop { get; init; }
    public string? IssuerKey { get; init; }
    public string? NameTag { get; init; }
    public IReadOnlyList<string>? Tags { get; init; }
    public string? Kind { get; init; }
    public string? ClientType { get; init; }
    public string? ClientId { get; init; }

    /// <summary>Describes a client in full.</summary>
    public static RequestInfo Of(ClientDetails client, AccountTable accounts) => Of(client, accounts.ServerName, accounts.ClusterName);

    /// <inheritdoc cref="Of(ClientDetails, AccountTable)"/>
    public static RequestInfo Of(ClientDetails client, string? server, string? cluster) => new()
    {
        Start = GoFormat.Time(client.Start),
        Host = client.Address?.ToString(),
        Id = client.Id,
        Acc = client.Account,
        User = NullIfEmpty(client.Options.Login),
        Name = NullIfEmpty(client.Options.Name),
        Lang = NullIfEmpty(client.Options.Language),
        Ver = NullIfEmpty(client.Options.Version),
        Rtt = RoundTripOf(client),
        Server = server,
        Cluster = cluster,
        IssuerKey = client.Options.Labels?.Issuer,
        NameTag = NullIfEmpty(client.Options.Labels?.Name),
        Tags = client.Options.Labels?.Tags is [_, ..] tags ? tags : null,
        Kind = client.Options.IsLeaf ? "Leafnode" : "Client",
        ClientType = client.Options.MqttClient is null ? "nats" : "mqtt",
        ClientId = NullIfEmpty(client.Options.MqttClient),
    };

    /// <summary>Describes a client to another account: in full if the import is shared, otherwise only its account and round-trip time.</summary>
    public static RequestInfo Of(ClientDetails client, AccountTable accounts, bool isShared) =>
        isShared ? Of(client, accounts) : new RequestInfo { Acc = client.Account, Rtt = RoundTripOf(client) };

    /// <summary>Builds the headers of a request that goes to another account. A request info header that the client set itself is dropped.</summary>
    /// <param name="message">The request.</param>
    /// <param name="importer">The account whose import the request passes through.</param>
    /// <param name="accounts">Supplies the server's and the cluster's name.</param>
    /// <param name="isShared">Whether this import shares the client's details. They stay hidden if an import before it has not shared them.</param>
    public static ReadOnlySpan<byte> Add(in PublishedMessage message, Account importer, AccountTable accounts, bool isShared)
    {
        // What a consumer, a republish or a will sends has no client, and must not pass for a request of the exporter's own account.
        var info = message.Publisher?.Details is { } client
            ? Of(client, accounts, isShared && !message.IsAnonymous) with
            {
                Svc = importer.Name == client.Account ? null : importer.Name,
                Server = isShared ? accounts.ServerName : null,
                Cluster = isShared ? accounts.ClusterName : null,
            }
            : new RequestInfo { Acc = importer.Name };
        return Replace(message.Headers, JsonSerializer.SerializeToUtf8Bytes(info, RequestInfoJson.Default.RequestInfo));
    }

    /// <summary>Whether a client library might find this header among these. Allocates nothing for the usual message, which lacks its name.</summary>
    internal static bool MayBeIn(ReadOnlySpan<byte> headers)
    {
        var middle = "quest-Info"u8;
        for (var rest = headers; rest.IndexOfAny((byte)'q', (byte)'Q') is >= 0 and var at && at + middle.Length <= rest.Length; rest = rest[(at + 1)..])
        {
            if (Ascii.EqualsIgnoreCase(rest.Slice(at, middle.Length), middle))
            {
                return Array.Exists(Encoding.Latin1.GetString(headers).Split("\r\n"), MayBeHeader);
            }
        }

        return false;
    }

    /// <summary>Builds the headers of a leaf's message. A leaf speaks only for the account that it has joined; what else it says of its client stays.</summary>
    internal static byte[] Bind(ReadOnlySpan<byte> headers, string account)
    {
        var fields = new JsonObject { ["acc"] = account };
        try
        {
            var given = JsonNode.Parse(HeaderBlock.Find(headers, "Nats-Request-Info"u8)) as JsonObject ?? [];
            foreach (var (name, value) in given.Where(static field => !field.Key.Equals("acc", StringComparison.OrdinalIgnoreCase)))
            {
                fields[name] = value?.DeepClone();
            }

            return Replace(headers, Encoding.UTF8.GetBytes(fields.ToJsonString()));
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException or InvalidOperationException)
        {
            // Other readers might make sense of it, so only the account is left.
            return Replace(headers, JsonSerializer.SerializeToUtf8Bytes(new RequestInfo { Acc = account }, RequestInfoJson.Default.RequestInfo));
        }
    }

    private static byte[] Replace(ReadOnlySpan<byte> headers, byte[] json)
    {
        var text = new StringBuilder(Version + "\r\n");
        if (!headers.IsEmpty)
        {
            // Latin-1 keeps every byte. Readers stop at a wrong first line, a blank one or one without a colon, and would miss the header behind it.
            var lines = Encoding.Latin1.GetString(HeaderBlock.LinesOf(headers)).Split("\r\n");
            var first = HeaderBlock.HasStatusCode(headers) && lines[0].Length > 0 && !MayBeHeader(lines[0]) ? lines[0] : Version;
            var kept = lines.Skip(1).Where(static line => line.Contains(':', StringComparison.Ordinal) && !MayBeHeader(line));
            text.Clear().AppendJoin("\r\n", kept.Prepend(first).Select(HeaderBlock.Value).Where(static line => !MayBeHeader(line))).Append("\r\n");
        }

        text.Append(Header + ": ").Append(Encoding.Latin1.GetString(json));
        return Encoding.Latin1.GetBytes(text.Append("\r\n\r\n").ToString());
    }

    /// <summary>Whether any client library might see this header in a line. Some ignore the case of names, and some trim them.</summary>
    private static bool MayBeHeader(string line) => line.Contains(Header, StringComparison.OrdinalIgnoreCase)
        && Array.Exists(line.Split(LineBreaks), static part => part.Split(':', 2)[0].Trim().Equals(Header, StringComparison.OrdinalIgnoreCase));

    private static long? RoundTripOf(ClientDetails client) =>
        client.RoundTripTime > TimeSpan.Zero ? GoFormat.Nanoseconds(client.RoundTripTime) : null;

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RequestInfo))]
[JsonSerializable(typeof(RemoteLatency))]
internal sealed partial class RequestInfoJson : JsonSerializerContext;
