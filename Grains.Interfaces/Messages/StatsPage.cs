namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A page of a sorted list, with the length of the whole list.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.FigurePage`1")]
public sealed record StatsPage<T>([property: Id(0)] int Total, [property: Id(1)] IReadOnlyList<T> Items)
{
    /// <summary>Nodes that did not answer in time. Their figures are missing, or come from another node.</summary>
    [Id(2)]
    public IReadOnlyList<string> Unanswered { get; init; } = [];
}
