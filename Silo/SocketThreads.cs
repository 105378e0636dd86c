namespace Bayou.Silo;

/// <summary>
/// Runs socket continuations on the thread that polls the socket, instead of waking a pool thread first. A message that is answered alone then costs half the
/// processor time and two thirds of the latency.
/// </summary>
/// <remarks>
/// Such code must not block or run long, as it holds up every other socket of that thread. So code that may take long moves to the pool: the read loops of
/// clients, routes and peer links, and the workers of replicas, after a certain amount of work; write loops, TLS handshakes, monitoring requests and anything
/// that may block, at once. Orleans does so by itself. No lock is held while calling foreign code, such as the continuations of a task being completed, which
/// run inline.
/// </remarks>
internal static class SocketThreads
{
    private const string Setting = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>Call before the first socket is created. A value that the environment has already is kept.</summary>
    public static void Prepare() =>
        Environment.SetEnvironmentVariable(Setting, Environment.GetEnvironmentVariable(Setting) ?? "1");
}
