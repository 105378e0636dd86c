using Bayou.Gateway.Connections;

namespace Bayou.Gateway.Listeners;

/// <summary>The feature of a connection whose client was greeted before the handshake.</summary>
internal sealed record GreetedClient(Greeting Greeting);
