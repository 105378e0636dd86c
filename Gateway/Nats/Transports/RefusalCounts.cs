using System.Diagnostics.Metrics;

namespace Bayou.Gateway.Transports;

/// <summary>Counts the connections that the server has refused, by reason. Any thread.</summary>
internal sealed class RefusalCounts
{
    private static readonly string[] Names = ["login", "tls", "tls_timeout", "max_connections", "open_files"];

    private readonly long[] _counts = new long[Names.Length];

    public void Count(Refusal reason) => Interlocked.Increment(ref _counts[(int)reason]);

    /// <summary>One measurement for each reason, also at 0, so that the first refusal shows as an increase.</summary>
    public IEnumerable<Measurement<long>> Measure() =>
        Names.Select((name, index) => new Measurement<long>(Interlocked.Read(ref _counts[index]), new KeyValuePair<string, object?>("bayou.reason", name)));
}

/// <summary>Reasons why a connection is refused.</summary>
internal enum Refusal
{
    Login,
    Tls,
    TlsTimeout,
    MaxConnections,

    /// <summary>A listener had to pause, and its callers to wait.</summary>
    OpenFiles,
}
