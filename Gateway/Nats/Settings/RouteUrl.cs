using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Bayou.Gateway.Settings;

/// <summary>Where another server listens for routes, and how to log in there: <c>nats://[user:password@]host:port</c>.</summary>
/// <param name="Host">Name or address; an IPv6 address without brackets.</param>
/// <param name="Port">Port for routes.</param>
/// <param name="User">User of the route, null for none.</param>
/// <param name="Password">Password of <paramref name="User"/>.</param>
public sealed record RouteUrl(string Host, int Port, string? User = null, string? Password = null)
{
    /// <summary>The port of a URL without one.</summary>
    public const int DefaultPort = 6222;

    /// <summary>The schemes are equivalent: the servers tell each other whether a connection is encrypted.</summary>
    private static readonly string[] Schemes = ["nats", "nats-route", "tls", "tcp"];

    /// <summary>Host and port, with brackets about an IPv6 address.</summary>
    public string Address => Host.Contains(':', StringComparison.Ordinal)
        ? string.Create(CultureInfo.InvariantCulture, $"[{Host}]:{Port}")
        : string.Create(CultureInfo.InvariantCulture, $"{Host}:{Port}");

    /// <summary>Reads a URL; the scheme may be <c>nats</c>, <c>nats-route</c>, <c>tls</c>, <c>tcp</c> or missing, and so may the port.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out RouteUrl? url, int defaultPort = DefaultPort)
    {
        url = null;
        if (string.IsNullOrWhiteSpace(text))
        {
            return false;
        }

        var end = text.IndexOf("://", StringComparison.Ordinal);
        if (end >= 0 && !Schemes.Contains(text[..end].Trim(), StringComparer.OrdinalIgnoreCase))
        {
            return false;
        }

        // People write passwords unescaped, with characters that would end the host of a URL.
        var rest = end < 0 ? text : text[(end + "://".Length)..];
        var at = rest.LastIndexOf('@');
        if (!Uri.TryCreate("nats://" + rest[(at + 1)..].Trim(), UriKind.Absolute, out var uri) || uri.Host.Length == 0)
        {
            return false;
        }

        string[] login = at <= 0 ? [] : [.. rest[..at].Split(':', 2).Select(Uri.UnescapeDataString)];
        url = new RouteUrl(uri.Host.Trim('[', ']'), uri.Port > 0 ? uri.Port : defaultPort, login.ElementAtOrDefault(0), login.ElementAtOrDefault(1));
        return true;
    }

    /// <summary>The URL without credentials, for logging.</summary>
    public override string ToString() => $"nats-route://{Address}/";
}
