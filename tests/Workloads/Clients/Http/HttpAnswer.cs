using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Clients.Http;

/// <summary>A whole answer of a monitoring port.</summary>
public sealed record HttpAnswer(int Status, byte[] Body)
{
    public const int Ok = 200;
    public const int Unavailable = 503;

    /// <summary>Its body; null if that is no JSON.</summary>
    public JsonNode? ReadJson()
    {
        try
        {
            return JsonNode.Parse(Body);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Reads a page on a connection of its own, as the administrator unless that is turned off; null without a whole answer in time.</summary>
    public static async Task<HttpAnswer?> GetAsync(World world, Server server, string path, double seconds = 5, bool logsIn = true)
    {
        if (await Wire.OpenAsync(world, server, Port.Monitoring) is not { } wire)
        {
            return null;
        }

        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{world.System.Owner.User}:{world.System.Owner.Password}"));
        var authorization = logsIn ? $"Authorization: Basic {login}\r\n" : "";
        wire.Send(Encoding.UTF8.GetBytes($"GET {path} HTTP/1.1\r\nHost: {server.AddressOf(Port.Monitoring)}\r\n{authorization}Connection: close\r\n\r\n"));
        var received = new List<byte>();
        var isEnded = await world.InTimeAsync(wire.ReadAsync(Take), TimeSpan.FromSeconds(seconds));
        wire.Reset();
        var answer = isEnded ? Parse([.. received]) : null;
        world.Story.Speak("http", $"GET {path} at {server}: {answer?.ToString() ?? "no answer"}");
        return answer;

        int Take(ReadOnlySpan<byte> bytes)
        {
            received.AddRange(bytes);
            return bytes.Length;
        }
    }

    public override string ToString() => $"{Status} {Ledger.Excerpt(Body).ReplaceLineEndings(" ")}";

    private static HttpAnswer? Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IndexOf("\r\n\r\n"u8) is not (>= 0 and var end))
        {
            return null;
        }

        var head = Encoding.ASCII.GetString(bytes[..end]).Split("\r\n");
        var length = Array.Find(head, static line => line.StartsWith("Content-Length: ", StringComparison.Ordinal))?.Split(' ')[1];
        var rest = bytes[(end + 4)..];
        var body = head.Contains("Transfer-Encoding: chunked") ? JoinChunks(rest) : length is null || length == $"{rest.Length}" ? rest.ToArray() : null;
        return body is null ? null : new HttpAnswer(int.Parse(head[0].Split(' ')[1], CultureInfo.InvariantCulture), body);
    }

    /// <summary>Null if the last chunk is missing.</summary>
    private static byte[]? JoinChunks(ReadOnlySpan<byte> bytes)
    {
        var body = new List<byte>();
        while (bytes.IndexOf("\r\n"u8) is > 0 and var end)
        {
            var size = int.Parse(bytes[..end], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            if (size == 0 || bytes.Length < end + size + 4)
            {
                return size == 0 ? [.. body] : null;
            }

            body.AddRange(bytes.Slice(end + 2, size));
            bytes = bytes[(end + size + 4)..];
        }

        return null;
    }
}
