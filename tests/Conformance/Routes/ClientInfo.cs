using System.Text.Json;

namespace Bayou.Conformance.Routes;

/// <summary>INFO about the cluster, as clients get it.</summary>
internal static class ClientInfo
{
    /// <summary>Reads the next INFO about a change, and skips everything before it.</summary>
    public static async Task<string> ReadAsync(RawClient client)
    {
        while (true)
        {
            var line = await client.ReadUntilAsync("\r\n");
            if (line.StartsWith("INFO ", StringComparison.Ordinal) && !line.Contains("\"connect_info\":true", StringComparison.Ordinal))
            {
                return line;
            }
        }
    }

    /// <summary>Addresses for clients in an INFO, sorted.</summary>
    public static string[] UrlsOf(string info) =>
    [
        .. JsonSerializer.Deserialize<JsonElement>(info["INFO ".Length..]).GetProperty("connect_urls").EnumerateArray()
            .Select(static url => url.GetString()!).Order(StringComparer.Ordinal),
    ];
}
