using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Filters, sorts and pages the rows of a list by the parameters <c>search</c>, <c>sort</c>, <c>order</c>, <c>offset</c> and <c>limit</c>.</summary>
/// <param name="texts">The texts of a row in which a search looks.</param>
/// <param name="columns">The value of each column, by its name. The first column is the usual order, and decides between equal values of the others.</param>
internal sealed class ListOrder<T>(Func<T, IEnumerable<string?>> texts, params (string Name, Func<T, IComparable?> Value)[] columns)
{
    private static readonly Comparer<IComparable?> Values = Comparer<IComparable?>.Create(static (one, other) => (one, other) switch
    {
        (string text, string otherText) => StringComparer.OrdinalIgnoreCase.Compare(text, otherText),
        _ => Comparer<IComparable?>.Default.Compare(one, other),
    });

    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    public ListPage<T> Select(IEnumerable<T> rows, IQueryCollection query)
    {
        var (search, sort) = (query["search"].ToString().Trim(), query["sort"].ToString());
        var value = (sort.Length == 0 ? columns[0] : Array.Find(columns, column => column.Name == sort)).Value
            ?? throw new MonitoringQueryException($"There is no column \"{sort}\". Allowed are: {string.Join(", ", columns.Select(static one => one.Name))}");
        var found = rows.Where(row => search.Length == 0 || texts(row).Any(text => text is not null && Matches(text, search))).ToList();
        var sorted = query["order"].ToString() switch
        {
            "" or "asc" => found.OrderBy(value, Values),
            "desc" => found.OrderByDescending(value, Values),
            var other => throw new MonitoringQueryException($"There is no order \"{other}\". Allowed are: asc, desc"),
        };
        var (offset, limit) = query.GetPage();
        return new ListPage<T>(offset, limit, found.Count, [.. sorted.ThenBy(columns[0].Value, Values).Skip(offset).Take(limit)]);
    }

    /// <summary>A part of the text in any case, or a pattern such as <c>orders.*</c>.</summary>
    private static bool Matches(string text, string search) => text.Contains(search, StringComparison.OrdinalIgnoreCase)
        || (search.AsSpan().ContainsAny('*', '>') && Wildcards.Covers(search, text));
}

/// <summary>The rows of one page, and the number of all rows that pass the search.</summary>
internal sealed record ListPage<T>(int Offset, int Limit, int Total, IReadOnlyList<T> Rows);
