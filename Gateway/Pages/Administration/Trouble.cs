namespace Bayou.Gateway.Pages.Administration;

/// <summary>Something in the cluster that needs attention.</summary>
/// <param name="Problem">The thing that stands, and why.</param>
/// <param name="Advice">The next step for an operator.</param>
internal sealed record Trouble(string Problem, string Advice)
{
    /// <summary>The servers that have it; missing if it concerns the whole cluster.</summary>
    public IReadOnlyList<string>? Servers { get; init; }

    /// <summary>The parts of the address of the dashboard's page that shows more; missing if there is none.</summary>
    public IReadOnlyList<string>? Page { get; init; }

    /// <summary>The advice for a reader who has a link to that page; missing if it is the same.</summary>
    public string? PageAdvice { get; init; }
}
