namespace Bayou.Gateway.Transports.WebSockets;

/// <summary>The HTTP request that asks for a WebSocket.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The requested path.</param>
/// <param name="Headers">The headers; the values of a repeated header are joined with commas.</param>
internal sealed record UpgradeRequest(string Method, string Path, IReadOnlyDictionary<string, string> Headers)
{
    /// <summary>Parses a request without its final empty line; null if it is not a valid HTTP/1.1 request.</summary>
    public static UpgradeRequest? TryParse(string text)
    {
        var lines = text.Split("\r\n");
        if (lines[0].Split(' ') is not [var method, ['/', ..] path, "HTTP/1.1"])
        {
            return null;
        }

        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var line in lines.AsSpan(1))
        {
            var colon = line.IndexOf(':', StringComparison.Ordinal);
            if (colon <= 0 || line.AsSpan(0, colon).ContainsAny(' ', '\t'))
            {
                return null;
            }

            var (name, value) = (line[..colon], line[(colon + 1)..].Trim(' ', '\t'));
            headers[name] = headers.TryGetValue(name, out var before) ? $"{before}, {value}" : value;
        }

        return new UpgradeRequest(method, path, headers);
    }

    public string Header(string name) => Headers.GetValueOrDefault(name, "");

    /// <summary>Whether a header's comma-separated list contains this word.</summary>
    public bool Names(string header, string word) =>
        Header(header).Split(',', StringSplitOptions.TrimEntries).Contains(word, StringComparer.OrdinalIgnoreCase);

    /// <summary>The value of a cookie; null where there is none of that name.</summary>
    public string? Cookie(string? name) => name is null ? null : Header("Cookie").Split(';', StringSplitOptions.TrimEntries)
        .Select(static cookie => cookie.Split('=', 2))
        .FirstOrDefault(cookie => cookie.Length == 2 && cookie[0] == name)?[1].Trim('"');
}
