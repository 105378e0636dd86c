using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>The names of which the certificate of a dialed server must have one.</summary>
/// <param name="Host">The name that the handshake asks for; null to check no name.</param>
/// <param name="Address">An address that does as well; null for none.</param>
internal readonly record struct TlsNames(string? Host, string? Address = null)
{
    /// <summary>Servers are discovered by their addresses. Their certificates may be for these, or for the name that is configured for their cluster.</summary>
    public static TlsNames OfDiscovered(string host, IEnumerable<string> configured) =>
        IPAddress.TryParse(host, out _) && configured.FirstOrDefault(static known => !IPAddress.TryParse(known, out _)) is { } name
            ? new(name, host)
            : new(host);

    public bool IsForAddress(X509Certificate? certificate) =>
        Address is not null && certificate is X509Certificate2 given && given.MatchesHostname(Address, allowCommonName: false);
}
