namespace Bayou.Gateway.Logins.Operators;

/// <summary>Reads lists of JWTs, which may have thousands.</summary>
internal static class ManyJwts
{
    /// <summary>Fewer are read by the caller alone: other threads would gain nothing, and a simulation has none to wait for.</summary>
    private const int WorthThreads = 32;

    /// <summary>Reads each, and returns the results in order.</summary>
    public static IEnumerable<T> ReadEach<T>(this IReadOnlyList<string> sources, Func<string, T> read) =>
        sources.Count < WorthThreads ? sources.Select(read) : sources.AsParallel().AsOrdered().Select(read);
}
