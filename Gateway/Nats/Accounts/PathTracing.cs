using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Begins the traces of nats-server: for a message with <c>Nats-Trace-Dest</c>, or with a sampled <c>traceparent</c> in an account that has
/// <c>msg_trace</c>, each server on its path publishes an event. On the publisher's read loop.
/// </summary>
internal static class PathTracing
{
    /// <summary>Begins a message's trace; null if it has none. Only its first server draws the lot for a sample.</summary>
    public static MessageTrace? Begin(Connection publisher, Account account, ReadOnlySpan<byte> headers, TimeProvider time)
    {
        var (destination, isProbe) = MessageTrace.IsAskedFor(headers)
            ? (HeaderBlock.FindText(headers, "Nats-Trace-Dest"u8)?.Trim(), IsOn(HeaderBlock.Find(headers, "Nats-Trace-Only"u8).Trim(" \t"u8)))
            : default;
        if (destination is null && !isProbe && account.Options?.Trace is { } trace && IsSampled(headers)
            && (publisher.Kind != ConnectionKind.Client || publisher.Dispatcher.Choose(100) < trace.Sampling))
        {
            return new MessageTrace(account.Router, time) { Destination = trace.Destination };
        }

        destination = destination is not null && SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes(destination)) ? destination : null;
        return destination is null && !isProbe ? null : new MessageTrace(account.Router, time) { Destination = destination, IsProbe = isProbe };
    }

    /// <summary>The number that the server before has given to its copy of a traced message; null if there is none.</summary>
    public static string? FindHop(ReadOnlySpan<byte> headers) =>
        HeaderBlock.FindText(headers, "Nats-Trace-Hop"u8)?.Trim() is { Length: > 0 and < 256 } hop && hop.All(static one => one is '.' or (>= '0' and <= '9'))
            ? hop
            : null;

    private static bool IsOn(ReadOnlySpan<byte> value) =>
        value.SequenceEqual("1"u8) || Ascii.EqualsIgnoreCase(value, "true"u8) || Ascii.EqualsIgnoreCase(value, "on"u8);

    private static bool IsSampled(ReadOnlySpan<byte> headers) =>
        MessageTracing.FindParent(headers)?.Split('-') is [_, _, _, [_, var flags]] && "13579bdf".Contains(flags, StringComparison.OrdinalIgnoreCase);
}
