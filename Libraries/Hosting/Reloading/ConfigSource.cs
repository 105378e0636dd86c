using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers;
using Bayou.Hosting.Configuration;

namespace Bayou.Hosting.Reloading;

/// <summary>Where the configuration comes from.</summary>
/// <param name="Options">The options loaded at the start.</param>
/// <param name="Files">The budget of file descriptors, as measured at the start.</param>
/// <param name="Load">Loads the configuration again, with the same command line.</param>
internal sealed record ConfigSource(ServerOptions Options, FileBudget Files, Func<LoadResult> Load)
{
    /// <summary>The last settings of this process as a standby; null if it has not stood by.</summary>
    public GatewaySettings? Standby { get; init; }

    /// <summary>The servers that this process has discovered as a standby.</summary>
    public DiscoveredServers Discovered { get; init; } = new();
}
