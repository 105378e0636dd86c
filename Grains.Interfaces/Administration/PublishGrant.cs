namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Where a user with restrictions may publish.</summary>
/// <param name="Allowed">Patterns of the subjects; empty for none.</param>
/// <param name="Denied">The exceptions from those.</param>
public sealed record PublishGrant(IReadOnlyList<string> Allowed, IReadOnlyList<string> Denied);
