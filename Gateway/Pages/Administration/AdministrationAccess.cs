using System.Net;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Checks which callers may change the cluster: any caller on this machine and, where that is allowed, any caller with the credentials that clients need. A
/// request that a web page sends from a browser on this machine does not count as local, unless the page is the dashboard.
/// </summary>
internal sealed class AdministrationAccess(CurrentSettings settings)
{
    /// <summary>Why a request may not change anything; null if it may.</summary>
    /// <param name="remote">The caller's address.</param>
    /// <param name="origin">The <c>Origin</c> header; null or empty if the request is not from a browser.</param>
    /// <param name="authorization">The <c>Authorization</c> header; null or empty if there is none.</param>
    /// <param name="dashboard">The dashboard's own origin if the request came to the dashboard's port; null on any other port.</param>
    /// <param name="isReading">Whether the request only reads stored contents, which the dashboard's viewer may do too.</param>
    public AdministrationRefusal? Refuse(IPAddress? remote, string? origin, string? authorization, string? dashboard = null, bool isReading = false)
    {
        if (!string.IsNullOrEmpty(origin) && origin != dashboard)
        {
            return new(StatusCodes.Status403Forbidden, "Web pages may look at the cluster, and not change it.");
        }

        var options = settings.Options;
        var credentials = new AdministratorCredentials(options);
        var isViewer = dashboard is not null && credentials.IsViewerIn(authorization);
        if (isViewer && !isReading)
        {
            return new(StatusCodes.Status403Forbidden, "This login may look at the cluster, and not change it.");
        }

        if (IsThisMachine(remote))
        {
            return null;
        }

        if (!options.AllowRemoteAdministration)
        {
            return new(StatusCodes.Status403Forbidden,
                "The cluster can be changed from the machine of one of its servers only, unless bayou { remote_admin: true } is set.");
        }

        return isViewer || credentials.AreIn(authorization)
            ? null
            : new(StatusCodes.Status401Unauthorized, "The user and password, or the token, of the authorization block are missing or wrong.");
    }

    /// <summary>Names an admitted caller for the log.</summary>
    public string Name(IPAddress? remote, string? authorization)
    {
        var credentials = new AdministratorCredentials(settings.Options);
        var name = !credentials.AreIn(authorization) ? "A caller without a login"
            : credentials.NameIn(authorization) is { } user ? $"User {GoQuote.Quote(Encoding.UTF8.GetBytes(user))}"
            : "A caller with the token";
        return $"{name} at {(remote is { IsIPv4MappedToIPv6: true } ? remote.MapToIPv4() : remote)}";
    }

    /// <summary>Why a caller that <see cref="Refuse"/> admits may still not read message contents; null if it may.</summary>
    /// <param name="remote">The caller's address. Browsers send no origin with a read request.</param>
    /// <param name="host">The host that the request names; empty if it names none, which never happens with a browser.</param>
    public static AdministrationRefusal? RefuseReading(IPAddress? remote, string host) =>
        host.Length == 0 || !IsThisMachine(remote) || LocalName.Is(host)
            ? null
            : new(StatusCodes.Status403Forbidden, "On this machine, messages are shown under localhost or 127.0.0.1 alone.");

    private static bool IsThisMachine(IPAddress? remote) =>
        remote is not null && IPAddress.IsLoopback(remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote);
}

/// <summary>Why a request may not change the cluster.</summary>
/// <param name="StatusCode">The HTTP status of the response.</param>
/// <param name="Reason">The explanation that is sent to the caller.</param>
internal sealed record AdministrationRefusal(int StatusCode, string Reason);

/// <summary>
/// Guards against DNS rebinding. Where this machine is admitted without credentials, so are its browsers. A foreign site can point its own name at this
/// machine's address and so pass as a page of this server, but its requests still carry that foreign host name.
/// </summary>
public static class LocalName
{
    /// <summary>Whether the host is <c>localhost</c> or a loopback address.</summary>
    /// <param name="host">The host that the request names, without a port.</param>
    public static bool Is(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));
}
