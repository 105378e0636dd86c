using System.Net;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Where this machine alone is let in without credentials, its browsers are, too. A web page may have been given this machine's address under its own name, and
/// then counts as one of this server's: what it asks for bears that name.
/// </summary>
public static class LocalName
{
    /// <summary>Whether a request was sent to an address of this machine, or to its own name for that.</summary>
    /// <param name="host">The host that was asked, without a port.</param>
    public static bool Is(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));
}
