using System.Net;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Checks which callers may change the cluster: any caller on this machine and, where that is allowed, any caller with the credentials that clients need. A
/// request that a web page sends from a browser on this machine does not count as local.
/// </summary>
internal sealed class AdministrationAccess(CurrentSettings settings)
{
    /// <summary>Why a request may not change anything; null if it may.</summary>
    /// <param name="remote">Where it came from.</param>
    /// <param name="origin">The site that a browser sent it for; null or empty if no browser did.</param>
    /// <param name="authorization">Its credentials; null or empty without any.</param>
    /// <param name="dashboard">The address under which the dashboard's own page was asked for, whose port has a login; null on any other port.</param>
    public AdministrationRefusal? Refuse(IPAddress? remote, string? origin, string? authorization, string? dashboard = null)
    {
        if (dashboard is not null && (string.IsNullOrEmpty(origin) || origin == dashboard))
        {
            return null;
        }

        if (!string.IsNullOrEmpty(origin))
        {
            return new(StatusCodes.Status403Forbidden, "Web pages may look at the cluster, and not change it.");
        }

        if (IsThisMachine(remote))
        {
            return null;
        }

        var options = settings.Options;
        if (!options.AllowRemoteAdministration)
        {
            return new(StatusCodes.Status403Forbidden,
                "The cluster can be changed from the machine of one of its servers only, unless bayou { remote_admin: true } is set.");
        }

        return new AdministratorCredentials(options).AreIn(authorization)
            ? null
            : new(StatusCodes.Status401Unauthorized, "The user and password, or the token, of the authorization block are missing or wrong.");
    }

    /// <summary>Why a caller that <see cref="Refuse"/> admits may still not read what clients sent; null if it may.</summary>
    /// <param name="remote">Where the request came from. For reading, a browser does not say which site it is for.</param>
    /// <param name="host">The host that was asked; empty if none was named, as no browser does.</param>
    public static AdministrationRefusal? RefuseReading(IPAddress? remote, string host) =>
        host.Length == 0 || !IsThisMachine(remote) || LocalName.Is(host)
            ? null
            : new(StatusCodes.Status403Forbidden, "On this machine, messages are shown under localhost or 127.0.0.1 alone.");

    private static bool IsThisMachine(IPAddress? remote) =>
        remote is not null && IPAddress.IsLoopback(remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote);
}

/// <summary>Why a request may not change the cluster.</summary>
/// <param name="StatusCode">The HTTP status that says so.</param>
/// <param name="Reason">The explanation that is sent to the caller.</param>
internal sealed record AdministrationRefusal(int StatusCode, string Reason);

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
