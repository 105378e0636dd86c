using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Clients;

/// <summary>Content of the first INFO to a client.</summary>
/// <param name="Id">The connection's id.</param>
/// <param name="Version">The version of the server's description.</param>
/// <param name="Nonce">The nonce that a client with a key signs; null if no client has a key.</param>
/// <param name="Line">The INFO line.</param>
internal sealed record Greeting(ConnectionId Id, long Version, string? Nonce, byte[] Line);
