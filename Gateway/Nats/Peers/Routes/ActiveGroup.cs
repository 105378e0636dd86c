namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// The fault-tolerant group whose store this server has; an empty name for none. A standby has no such service, and names no group on its routes: the store may
/// be held by a server outside the group, which has to go on serving.
/// </summary>
public sealed record ActiveGroup(string Name);
