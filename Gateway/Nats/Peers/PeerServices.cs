using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers;

/// <summary>Services that the connections to other servers share.</summary>
internal sealed record PeerServices(ConnectionServices Common, AccountTable Accounts) : ConnectionServices(Common), IDisposable
{
    public DistrustLog Distrust { get; } = new(Common.Time, Common.Logger);

    /// <summary>Apart from those of clients, so that a crowd of them does not keep servers from joining.</summary>
    public PasswordChecks PasswordChecks { get; } = new();

    public void Dispose() => PasswordChecks.Dispose();
}
