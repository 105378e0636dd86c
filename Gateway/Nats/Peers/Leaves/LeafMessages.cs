using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The JSON of INFO on a leaf connection: the greeting of the server that accepts, its verdict on the login, and later news.</summary>
internal sealed record LeafInfo
{
    /// <summary>The protocol level at which a server traces messages.</summary>
    public const int TracingProtocol = 3;

    public string? ServerId { get; init; }

    public string? ServerName { get; init; }

    public string? Version { get; init; }

    /// <summary>The version of Go, which only a nats-server names.</summary>
    public string? Go { get; init; }

    public int Proto { get; init; }

    public string? Host { get; init; }

    public int Port { get; init; }

    public bool Headers { get; init; }

    public bool AuthRequired { get; init; }

    public bool TlsRequired { get; init; }

    public bool TlsVerify { get; init; }

    public int MaxPayload { get; init; }

    public bool Jetstream { get; init; }

    public ulong ClientId { get; init; }

    public string? Nonce { get; init; }

    public string? Cluster { get; init; }

    public string? Domain { get; init; }

    public string? Compression { get; init; }

    /// <summary>Where the servers of the cluster accept leaves. Only a port for leaves has this and a <see cref="ClientId"/>.</summary>
    public IReadOnlyList<string>? LeafnodeUrls { get; init; }

    public IReadOnlyList<string>? WsConnectUrls { get; init; }

    /// <summary>Whether the server answers CONNECT with an INFO that has <see cref="ConnectInfo"/>.</summary>
    public bool InfoOnConnect { get; init; }

    public bool ConnectInfo { get; init; }

    /// <summary>The account that the user has joined.</summary>
    public string? RemoteAccount { get; init; }

    public bool AccIsSys { get; init; }

    /// <summary>Whether a Bayou without a domain answers the requests that the other server sends to <c>$JS.API</c>.</summary>
    public bool ServesApi { get; init; }

    /// <summary>Subjects that the user may subscribe to; null for all.</summary>
    public LeafSubjects? Import { get; init; }

    /// <summary>Subjects that the user may publish to; null for all.</summary>
    public LeafSubjects? Export { get; init; }

    /// <exception cref="IOException">The JSON is no INFO.</exception>
    public static LeafInfo Read(ReadOnlySpan<byte> json) => LeafJson.Read(json, LeafJson.Default.LeafInfo);

    public byte[] ToLine() => [.. "INFO "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, LeafJson.Default.LeafInfo), .. "\r\n"u8];
}

/// <summary>The JSON of CONNECT on a leaf connection.</summary>
internal sealed record LeafConnect
{
    public string? Version { get; init; }

    public string? ServerId { get; init; }

    public string? Name { get; init; }

    public string? Cluster { get; init; }

    public string? Domain { get; init; }

    public string? User { get; init; }

    public string? Pass { get; init; }

    public string? AuthToken { get; init; }

    public string? Nkey { get; init; }

    public string? Jwt { get; init; }

    public string? Sig { get; init; }

    public bool Headers { get; init; }

    public bool Jetstream { get; init; }

    /// <summary>Whether a Bayou has an outbox, which may send requests to <c>$JS.API</c>. The requests of its clients never come here.</summary>
    public bool AsksApi { get; init; }

    /// <summary>Whether the server that dials is the hub.</summary>
    public bool IsHub { get; init; }

    /// <summary>Subjects whose messages the server that dials does not want.</summary>
    public IReadOnlyList<string>? DenyPub { get; init; }

    public bool Isolate { get; init; }

    public string? CompressMode { get; init; }

    /// <summary>The account at the server that dials.</summary>
    public string? RemoteAccount { get; init; }

    public int Protocol { get; init; }

    /// <summary>A client's language. Servers never send it, so it reveals a client on the wrong port.</summary>
    public string? Lang { get; init; }

    /// <summary>The name of the sender's cluster. Present only if it has mistaken this port for one of a super-cluster.</summary>
    public string? Gateway { get; init; }

    /// <exception cref="IOException">The JSON is no CONNECT.</exception>
    public static LeafConnect Read(ReadOnlySpan<byte> json) => LeafJson.Read(json, LeafJson.Default.LeafConnect);

    public byte[] ToLine() => [.. "CONNECT "u8, .. JsonSerializer.SerializeToUtf8Bytes(this, LeafJson.Default.LeafConnect), .. "\r\n"u8];

    /// <summary>Returns only the type name, because the properties hold secrets.</summary>
    public override string ToString() => nameof(LeafConnect);
}

/// <summary>One direction of a user's permissions, as the server that accepts tells them to the one that dials.</summary>
internal sealed record LeafSubjects(IReadOnlyList<string>? Allow, IReadOnlyList<string>? Deny)
{
    public static LeafSubjects? Of(SubjectPermissions? subjects) => subjects is null or { AreUnrestricted: true }
        ? null
        : new(subjects.Allow.Count > 0 ? subjects.Allow : null, subjects.Deny.Count > 0 ? subjects.Deny : null);

    /// <summary>The entries of a list from another server, without the empty ones.</summary>
    public static IReadOnlyList<string> Clean(IReadOnlyList<string>? entries) => [.. (entries ?? []).Where(static entry => !string.IsNullOrWhiteSpace(entry))];

    /// <summary>Combines the permissions that the other server has sent with further denied subjects.</summary>
    public static SubjectPermissions Join(LeafSubjects? told, IReadOnlyList<string> denied) =>
        new() { Allow = Clean(told?.Allow), Deny = [.. Clean(told?.Deny), .. denied] };
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(LeafInfo))]
[JsonSerializable(typeof(LeafConnect))]
internal sealed partial class LeafJson : JsonSerializerContext
{
    public static T Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw new JsonException("null");
        }
        catch (JsonException e)
        {
            throw new IOException("the other side does not speak the protocol of leaf nodes", e);
        }
    }
}
