using System.Text.RegularExpressions;

namespace Bayou.Gateway.Protocol;

/// <summary>Takes secrets out of a text before it is logged.</summary>
public static partial class LoggedText
{
    private const string Mark = "[REDACTED]";
    private const RegexOptions Options = RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking;

    /// <summary>A CONNECT without its credentials. The JSON may be broken or cut off.</summary>
    public static string OfConnect(string text) => WithoutTokens(Credentials().Replace(text, $"${{key}}\"{Mark}\""));

    /// <summary>Any text without JWTs. The request of an auth callout is one, and has the client's password in it.</summary>
    public static string WithoutTokens(string text) => Jwt().Replace(text, Mark);

    /// <summary>Any text without the credentials in its URLs.</summary>
    public static string WithoutLogins(string text) => text.Contains('@', StringComparison.Ordinal) ? UrlLogin().Replace(text, $"://{Mark}@") : text;

    /// <summary>A user or token, and perhaps a password, in which people leave slashes unescaped.</summary>
    [GeneratedRegex("""://[^\s"/:]*(:[^\s"]*)?@""", Options)]
    private static partial Regex UrlLogin();

    /// <summary>The values of the keys that hold secrets, and of each key with an escape in it, which may be another spelling of those.</summary>
    [GeneratedRegex("""(?<key>"(pass|password|token|auth_token|jwt|nkey|sig|proxy_sig|\w*\\u[\w\\]*)"\s*:\s*)("([^"\\]|\\.)*"?|[\[{].*|[^\s,}"]*)""",
        Options | RegexOptions.IgnoreCase)]
    private static partial Regex Credentials();

    [GeneratedRegex(@"eyJ[A-Za-z0-9_-]+\.eyJ[A-Za-z0-9_.-]*", Options)]
    private static partial Regex Jwt();
}
