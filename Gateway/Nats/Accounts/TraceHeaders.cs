using System.Text;

namespace Bayou.Gateway.Accounts;

/// <summary>Recognises the headers with which tracing systems mark traced requests, by the same rules as nats-server.</summary>
internal static class TraceHeaders
{
    private const string Jaeger = "Uber-Trace-Id";
    private const string Zipkin = "B3";
    private const string ZipkinSampled = "X-B3-Sampled";
    private const string ZipkinTrace = "X-B3-TraceId";
    private const string TraceContext = "Traceparent";

    private static readonly string[] OfZipkin = [ZipkinSampled, ZipkinTrace, "X-B3-ParentSpanId", "X-B3-SpanId"];

    /// <summary>Finds the tracing headers of a request; null if the request is not traced.</summary>
    public static Dictionary<string, string[]>? Find(ReadOnlySpan<byte> block)
    {
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var line in Encoding.Latin1.GetString(block).Split("\r\n").Skip(1))
        {
            if (line.IndexOf(':', StringComparison.Ordinal) is > 0 and var colon)
            {
                headers.TryAdd(line[..colon], line[(colon + 1)..].Trim());
            }
        }

        var found = NamesIn(headers);
        return found.Length == 0 ? null : found.Where(headers.ContainsKey).ToDictionary(static name => name, name => (string[])[headers[name]]);
    }

    private static string[] NamesIn(Dictionary<string, string> headers) => headers switch
    {
        _ when headers.TryGetValue(Jaeger, out var id) => IsFollowedByJaeger(id) ? [Jaeger] : [],
        _ when headers.TryGetValue(ZipkinSampled, out var sampled) && sampled is "0" or "1" => sampled == "1" ? OfZipkin : [],
        _ when headers.ContainsKey(ZipkinTrace) => OfZipkin,
        _ when headers.TryGetValue(Zipkin, out var ids) => ids.Split('-') is ["0"] or [_, _, "0", ..] ? [] : [Zipkin],
        _ when headers.TryGetValue(TraceContext, out var id) => id.Split('-') is [_, _, _, "01"] ? [TraceContext, "Tracestate"] : [],
        _ => [],
    };

    /// <summary>Whether a Jaeger id has the sampled bit set in its flags, the last of its four hexadecimal parts.</summary>
    private static bool IsFollowedByJaeger(string id) =>
        id.Split(':') is [_, _, _, [.., var last]] && char.IsAsciiHexDigit(last) && Convert.ToInt32(last.ToString(), 16) % 2 == 1;
}
