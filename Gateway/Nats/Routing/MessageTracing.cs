using System.Diagnostics;
using System.Text;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Spans for messages that their publishers trace with a <c>traceparent</c> header (W3C Trace Context). This costs nothing if no listener collects spans, or
/// for messages without headers.
/// </summary>
public static class MessageTracing
{
    /// <summary>The OpenTelemetry source name of the spans.</summary>
    public const string SourceName = "Bayou.Gateway";

    private const string Operation = "route";
    private const string Parent = "traceparent";
    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Starts a span for a message's passage through this server; null if it is not traced. <see cref="End"/> ends the span.</summary>
    internal static Activity? Start(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers)
    {
        if (!Source.HasListeners() || !ActivityContext.TryParse(FindParent(headers), traceState: null, isRemote: true, out var parent))
        {
            return null;
        }

        // A subject that is used once would make a span name of its own, which collectors cannot group.
        var isTemporary = subject.StartsWith("_INBOX"u8) || subject.StartsWith("_R_."u8) || subject.StartsWith("$JS.ACK."u8);
        var name = isTemporary ? null : Encoding.UTF8.GetString(subject);
        return Source.StartActivity(name is null ? Operation : $"{Operation} {name}", ActivityKind.Server, parent)
            ?.SetTag("messaging.system", "nats").SetTag("messaging.operation.name", Operation)
            .SetTag("messaging.destination.name", name).SetTag("messaging.destination.temporary", isTemporary ? true : null);
    }

    internal static void End(Activity? span, int receivers)
    {
        if (span is null)
        {
            return;
        }

        span.SetTag("bayou.receivers", receivers);
        span.Dispose();
    }

    /// <summary>The value of the <c>traceparent</c> header, whose name may be in any case; null without one.</summary>
    internal static string? FindParent(ReadOnlySpan<byte> headers)
    {
        foreach (var range in headers.Split("\r\n"u8))
        {
            var line = headers[range];
            if (line.Length > Parent.Length && line[Parent.Length] == ':' && Ascii.EqualsIgnoreCase(line[..Parent.Length], Parent))
            {
                return Encoding.ASCII.GetString(line[(Parent.Length + 1)..]).Trim();
            }
        }

        return null;
    }
}
