using System.Net.Http.Headers;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Credentials of administrators over HTTP: the user and password, or the token, that clients give in CONNECT. In a list of users, only those with unrestricted
/// permissions are administrators.
/// </summary>
public sealed class AdministratorCredentials(GatewayOptions options)
{
    /// <summary>Whether requests from other machines must give credentials. This can be true even if no administrator is configured.</summary>
    public bool Exist => options.IsLoginRequired;

    /// <summary>Whether the options define at least one administrator: a single user, a token, or a listed user who qualifies.</summary>
    public static bool AnybodyHas(GatewayOptions options) =>
        options is { User: not null } or { AuthToken: not null } || options.Users.Any(user => CanGive(options, user));

    /// <summary>
    /// Whether an <c>Authorization</c> header holds an administrator's credentials: as <c>Basic</c>, or the token as <c>Bearer</c>. A browser can only prompt
    /// for a user and a password, so the token is also accepted as the password, with any user name.
    /// </summary>
    public bool AreIn(string? authorization)
    {
        if (!AuthenticationHeaderValue.TryParse(authorization, out var header) || header.Parameter is not { } parameter)
        {
            return false;
        }

        if (header.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase))
        {
            return TryReadBasic(parameter, out var name, out var password)
                && SecretsOf(name).Any(secret => Secret.IsSame(secret, password));
        }

        return options is { User: null, AuthToken: { } token } && header.Scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase)
            && Secret.IsSame(token, parameter);
    }

    /// <summary>Whether an <c>Authorization</c> header holds the login that may only look at the dashboard.</summary>
    public bool IsViewerIn(string? authorization) => options.DashboardViewer is { } viewer && TryReadLogin(authorization, out var name, out var password)
        && name == viewer.User && Secret.IsSame(viewer.Password, password);

    /// <summary>Whether a user of this name is an administrator.</summary>
    internal bool Has(string? name) => name is not null && SecretsOf(name).Any();

    /// <summary>The user that a header names; null for a token, which goes with any name.</summary>
    internal string? NameIn(string? authorization) => options.AuthToken is null && TryReadLogin(authorization, out var name, out _) ? name : null;

    private static bool TryReadLogin(string? authorization, out string name, out string password)
    {
        (name, password) = ("", "");
        return AuthenticationHeaderValue.TryParse(authorization, out var header) && header.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            && header.Parameter is { } parameter && TryReadBasic(parameter, out name, out password);
    }

    /// <summary>Secrets that an administrator of this name may give.</summary>
    private IEnumerable<string> SecretsOf(string name)
    {
        if (options.AuthToken is { } token)
        {
            yield return token;
        }
        else if (options.User == name)
        {
            yield return options.Password ?? "";
        }

        foreach (var user in options.Users.Where(user => user.Name == name && CanGive(options, user)))
        {
            yield return user.Password!;
        }
    }

    /// <summary>
    /// Whether a listed user is an administrator. The user must be unrestricted and have a password, since HTTP requests carry no signature or certificate.
    /// Users of a tenant's account never qualify: their rights end at that account.
    /// </summary>
    private static bool CanGive(GatewayOptions options, GatewayUser user) =>
        user is { IsKey: false, Password.Length: > 0, Permissions.AreUnrestricted: true }
        && (user.Account == AccountNames.Global || user.Account == options.SystemAccount);

    private static bool TryReadBasic(string parameter, out string name, out string password)
    {
        (name, password) = ("", "");
        var bytes = new byte[parameter.Length];
        if (!Convert.TryFromBase64String(parameter, bytes, out var count))
        {
            return false;
        }

        var parts = Encoding.UTF8.GetString(bytes, 0, count).Split(':', 2);
        (name, password) = (parts[0], parts.ElementAtOrDefault(1) ?? "");
        return parts.Length == 2;
    }
}
