using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Transports.WebSockets;

/// <summary>Rules for requests that open a WebSocket, and the answers to them (RFC 6455, section 4.2).</summary>
internal static class UpgradeRules
{
    private const int KeyBytes = 16;
    private const string Compression = "permessage-deflate";

    /// <summary>Text that every key is hashed with, so that only a WebSocket server gives the right answer.</summary>
    private const string Protocol = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

    /// <summary>Paths that nats-server uses for leaf nodes and MQTT. They are refused unless this server serves them.</summary>
    private static readonly string[] OthersPaths = ["/leafnode", "/mqtt"];

    /// <summary>Why a request is refused; null if it is not.</summary>
    public static UpgradeRefusal? Refuse(UpgradeRequest request, WebSocketOptions options, bool isEncrypted, bool isServed = false)
    {
        static UpgradeRefusal Bad(string reason) => new(StatusCodes.Status400BadRequest, reason);

        return request switch
        {
            _ when !isServed && Array.Exists(OthersPaths, path => request.Path.Split('?')[0].EndsWith(path, StringComparison.Ordinal)) =>
                new(StatusCodes.Status404NotFound, $"there is no {request.Path}"),
            { Method: not "GET" } => new(StatusCodes.Status405MethodNotAllowed, "request method must be GET"),
            _ when request.Header("Host").Length == 0 => Bad("'Host' missing in request"),
            _ when !request.Names("Upgrade", "websocket") => Bad("invalid value for header 'Upgrade'"),
            _ when !request.Names("Connection", "Upgrade") => Bad("invalid value for header 'Connection'"),
            _ when !IsKey(request.Header("Sec-WebSocket-Key")) => Bad("key missing or invalid"),
            _ when !request.Names("Sec-WebSocket-Version", "13") => Bad("invalid version"),
            _ => RefuseOrigin(request, options, isEncrypted) is { } reason
                ? new(StatusCodes.Status403Forbidden, $"origin not allowed: {reason}")
                : null,
        };
    }

    /// <summary>Whether the client speaks MQTT. Many libraries for browsers leave the path empty, but all name the protocol.</summary>
    public static bool AsksForMqtt(UpgradeRequest request) =>
        request.Path.Split('?')[0].EndsWith("/mqtt", StringComparison.Ordinal) || request.Names("Sec-WebSocket-Protocol", "mqtt");

    /// <summary>Whether messages are compressed. An offer that limits the server's window size is declined.</summary>
    public static bool IsCompressed(UpgradeRequest request, WebSocketOptions options) => options.Compression
        && request.Header("Sec-WebSocket-Extensions").Split(',', StringSplitOptions.TrimEntries)
            .Any(static offer => offer.Split(';')[0].TrimEnd() == Compression && !offer.Contains("server_max_window_bits", StringComparison.Ordinal));

    /// <summary>The answer to a request that is granted.</summary>
    [SuppressMessage("Security", "CA5350", Justification = "The protocol has it so, and no secret depends on it.")]
    public static string Accept(UpgradeRequest request, bool isCompressed, IReadOnlyDictionary<string, string> headers, bool isMqtt = false)
    {
        var proof = Convert.ToBase64String(SHA1.HashData(Encoding.ASCII.GetBytes(request.Header("Sec-WebSocket-Key") + Protocol)));
        return $"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {proof}\r\n"
            + (isCompressed ? $"Sec-WebSocket-Extensions: {Compression}; server_no_context_takeover; client_no_context_takeover\r\n" : "")
            + (isMqtt && request.Names("Sec-WebSocket-Protocol", "mqtt") ? "Sec-WebSocket-Protocol: mqtt\r\n" : "")
            + string.Concat(headers.Select(static header => $"{header.Key}: {header.Value}\r\n")) + "\r\n";
    }

    /// <summary>Whether the other side is a server that connects as a leaf node.</summary>
    public static bool AsksForLeaves(UpgradeRequest request) => request.Path.Split('?')[0].EndsWith("/leafnode", StringComparison.Ordinal);

    /// <summary>The padding is read as two more bytes. The decoder would refuse spare bits other than 0 before it, which nats-server takes.</summary>
    private static bool IsKey(string text) =>
        text is [.. var digits, '=', '='] && Convert.TryFromBase64String(digits + "AA", new byte[KeyBytes + 2], out var count) && count == KeyBytes + 2;

    /// <summary>Why the request's origin is refused; null if it is allowed. A request without an origin passes: only browsers send and enforce one.</summary>
    private static string? RefuseOrigin(UpgradeRequest request, WebSocketOptions options, bool isEncrypted)
    {
        var text = request.Header("Origin");
        if (text.Length == 0 || (!options.SameOrigin && options.AllowedOrigins.Count == 0))
        {
            return null;
        }

        if (!Uri.TryCreate(text, UriKind.Absolute, out var origin))
        {
            return "it is no address";
        }

        if (options.SameOrigin && !IsSame(origin, $"{(isEncrypted ? "https" : "http")}://{request.Header("Host")}"))
        {
            return "not same origin";
        }

        return options.AllowedOrigins.Count == 0 || options.AllowedOrigins.Any(allowed => IsSame(origin, allowed)) ? null : "not in the allowed list";
    }

    private static bool IsSame(Uri origin, string allowed) => Uri.TryCreate(allowed, UriKind.Absolute, out var other)
        && origin.Scheme == other.Scheme && origin.Port == other.Port && string.Equals(origin.IdnHost, other.IdnHost, StringComparison.OrdinalIgnoreCase);
}

/// <summary>Why a client gets no WebSocket.</summary>
/// <param name="Status">The HTTP status that is sent to the client.</param>
/// <param name="Reason">The reason, for the log.</param>
internal sealed record UpgradeRefusal(int Status, string Reason);
