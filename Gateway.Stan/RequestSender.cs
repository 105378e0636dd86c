using System.Text;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Connections;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Sender of a request, with the sessions and channels that it may name there: permissions are about NATS subjects, and these stand in the message. A client
/// without restrictions may name all of them, and so may those of other servers, of whom nothing is known here.
/// </summary>
/// <param name="User">The name or key that it logged in with; empty for none.</param>
/// <param name="Permissions">What it may do; null for everything.</param>
internal readonly record struct RequestSender(string User, ConnectionPermissions? Permissions)
{
    public static RequestSender Of(Connection publisher) =>
        publisher is ClientConnection client ? new(client.Options.Login ?? "", client.Permissions) : new("", Permissions: null);

    /// <summary>Whether sessions of other users are none of its business.</summary>
    public bool IsRestricted => Permissions is not null;

    /// <summary>Its user if it <see cref="IsRestricted"/>; else null.</summary>
    public string? RestrictedUser => IsRestricted ? User : null;

    /// <summary>Whether the sender may change a session. A restricted sender may change only its own user's sessions and those without an owner.</summary>
    public bool MayChange(GatewaySession session) => session.IsOpenTo(RestrictedUser);

    /// <summary>Whether it may subscribe to a channel by a request to <paramref name="requestSubject"/>.</summary>
    public bool MaySubscribe(string requestSubject, string channel) =>
        Permissions is null || Permissions.AllowNaming(Encoding.UTF8.GetBytes(requestSubject), Encoding.UTF8.GetBytes($"{requestSubject}.{channel}"));
}
