using Bayou.Gateway.Logins;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Clients;

/// <summary>Services that the connections of clients share.</summary>
internal sealed record ClientServices(ConnectionServices Common, LoginServices Logins, ConnectionRegistry Registry, ServerDescription Description)
    : ConnectionServices(Common);
