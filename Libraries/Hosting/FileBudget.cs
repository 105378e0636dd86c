using Bayou.Gateway.Settings;
using Bayou.Storage;

namespace Bayou.Hosting;

/// <summary>
/// Divides the process's file descriptors between segments, connections and the rest, so that none starves another. The process ends if the store cannot open a
/// file or the runtime cannot open a library.
/// </summary>
internal sealed record FileBudget(int Segments, int Connections)
{
    /// <summary>
    /// Descriptors reserved for the libraries (two each, about 230 when a server alone is ready), the journal, and a cluster's links and membership.
    /// </summary>
    private const int Rest = 384;

    private const int FewestConnections = 16;

    /// <summary>Budget of a process that may have <paramref name="limit"/> files open; 0 for any number.</summary>
    public static FileBudget Of(long limit)
    {
        var wanted = new StorageOptions().MaxOpenSegments;
        if (limit <= 0)
        {
            return new FileBudget(wanted, int.MaxValue);
        }

        var segments = (int)Math.Clamp(limit / 8, 1, wanted);
        return new FileBudget(segments, (int)Math.Clamp(limit - segments - Rest, FewestConnections, int.MaxValue));
    }

    /// <summary>Limits the sockets in the options to this budget; gives a warning for the operator if <c>max_connections</c> asks for more.</summary>
    public GatewayOptions Apply(GatewayOptions options, out string? warning)
    {
        var limited = options with { MaxSockets = Connections };
        var isTooMuch = options.MaxConnections > Connections && options.MaxConnections != new GatewayOptions().MaxConnections;
        warning = isTooMuch
            ? $"max_connections is {options.MaxConnections}, and the process may have too few files open for so many: "
                + $"some {Connections} connections are accepted at a time; raise the limit (ulimit -n, or LimitNOFILE of systemd)"
            : null;
        return limited;
    }
}
