using System.Text.RegularExpressions;
using Bayou.Gateway.Settings;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary>
/// Server addresses and login as users write them: <c>localhost</c>, <c>nats://user:password@host:4222</c>, separated by commas. A password may have any
/// character, plain or percent-encoded.
/// </summary>
internal sealed partial record ServerUrls(string Addresses, NatsAuthOpts Login)
{
    private const int DefaultPort = 4222;

    public static bool IsMonitoringPort(string url) => url.Split("://")[0].ToUpperInvariant() is "HTTP" or "HTTPS";

    /// <summary>Parses the list; null if a part is not a valid address.</summary>
    public static ServerUrls? Parse(string text)
    {
        var login = NatsAuthOpts.Default;
        var addresses = new List<string>();
        foreach (var url in BetweenUrls().Split(text))
        {
            var schemeEnd = url.IndexOf("://", StringComparison.Ordinal);
            var scheme = schemeEnd < 0 ? "nats" : url[..schemeEnd].Trim();
            var rest = schemeEnd < 0 ? url : url[(schemeEnd + 3)..];
            var at = rest.LastIndexOf('@');
            var address = rest[(at + 1)..].Trim().TrimEnd('/');
            if (scheme.ToUpperInvariant() is not ("NATS" or "TLS" or "WS" or "WSS")
                || !HostPort.TryParse(address, DefaultPort, out var server) || Uri.CheckHostName(server.Host) == UriHostNameType.Unknown)
            {
                return null;
            }

            addresses.Add($"{scheme}://{server}");
            if (at >= 0)
            {
                login = rest[..at].Split(':', 2) is [var user, var password]
                    ? new NatsAuthOpts { Username = Uri.UnescapeDataString(user), Password = Uri.UnescapeDataString(password) }
                    : new NatsAuthOpts { Token = Uri.UnescapeDataString(rest[..at]) };
            }
        }

        return new ServerUrls(string.Join(',', addresses), login);
    }

    /// <summary>Matches the commas between URLs. A comma in a password is not followed by a scheme, and has the host's <c>@</c> after it.</summary>
    [GeneratedRegex(@",(?=\s*[A-Za-z]+://)|,(?!.*@)", RegexOptions.None, 1000)]
    private static partial Regex BetweenUrls();
}
