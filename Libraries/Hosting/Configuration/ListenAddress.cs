using System.Globalization;

namespace Bayou.Hosting.Configuration;

/// <summary>Value of <c>listen</c> and <c>http</c>: a port alone, or <c>host:port</c> with an IPv6 host in brackets.</summary>
/// <param name="Host">Null where only a port was given.</param>
/// <param name="Port">-1 stands for any port.</param>
internal readonly record struct ListenAddress(string? Host, int Port)
{
    public static bool TryParse(string text, out ListenAddress address)
    {
        address = default;
        var colon = text.LastIndexOf(':');
        if (colon < 0 || !TryParsePort(text[(colon + 1)..], out var port))
        {
            return false;
        }

        var host = text[..colon];
        if (host.StartsWith('[') && host.EndsWith(']'))
        {
            host = host[1..^1];
        }
        else if (host.Contains(':', StringComparison.Ordinal))
        {
            return false;
        }

        address = new ListenAddress(host, port);
        return true;
    }

    /// <summary>A port as nats-server's files have it, for the options: 0 is none, and -1 lets the system choose.</summary>
    public static int? ToPort(int port) => port switch { 0 => null, -1 => 0, _ => port };

    public static bool TryParsePort(string text, out int port) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out port) && port is >= -1 and <= 65535;
}
