using Bayou.Gateway.Accounts;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers;

/// <summary>Services that the connections to other servers share.</summary>
internal sealed record PeerServices(ConnectionServices Common, AccountTable Accounts) : ConnectionServices(Common)
{
    public DistrustLog Distrust { get; } = new(Common.Time, Common.Logger);
}
