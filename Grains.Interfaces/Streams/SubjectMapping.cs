namespace Bayou.Grains.Interfaces.Streams;

/// <summary>A transform as it is configured.</summary>
/// <param name="Source">A pattern; empty for all subjects.</param>
/// <param name="Destination">The new subject.</param>
[GenerateSerializer, Immutable, Alias("Bayou.SubjectMapping")]
public sealed record SubjectMapping([property: Id(0)] string Source, [property: Id(1)] string Destination);
