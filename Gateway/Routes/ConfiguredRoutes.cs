namespace Bayou.Gateway.Routes;

/// <summary>The routes that a server's configuration names, at one moment.</summary>
/// <param name="Count">How many there are.</param>
/// <param name="NamesItself">Whether one of them has led back to this server.</param>
/// <param name="Reached">Ids of the servers that they lead to.</param>
/// <param name="Failures">A sentence for each route that cannot be reached.</param>
public sealed record ConfiguredRoutes(int Count, bool NamesItself, IReadOnlyList<string> Reached, IReadOnlyList<string> Failures);
