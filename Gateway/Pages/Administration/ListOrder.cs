using Bayou.Records;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Filters, sorts and pages the rows of a list.</summary>
/// <param name="texts">The texts of a row in which a search looks.</param>
/// <param name="columns">The value of each column. The first column decides between equal values of the others.</param>
internal sealed class ListOrder<T, TColumn>(Func<T, IEnumerable<string?>> texts, params (TColumn Name, Func<T, IComparable?> Value)[] columns)
    where TColumn : struct, Enum
{
    private static readonly Comparer<IComparable?> Values = Comparer<IComparable?>.Create(static (one, other) => (one, other) switch
    {
        (string text, string otherText) => StringComparer.OrdinalIgnoreCase.Compare(text, otherText),
        _ => Comparer<IComparable?>.Default.Compare(one, other),
    });

    public ListPage<T> Select(IEnumerable<T> rows, ListQuery<TColumn> query)
    {
        var (search, value) = (query.Search?.Trim() ?? "", columns.Single(column => column.Name.Equals(query.Sort)).Value);
        var found = rows.Where(row => search.Length == 0 || texts(row).Any(text => text is not null && Matches(text, search))).ToList();
        var sorted = query.Order == SortOrder.Desc ? found.OrderByDescending(value, Values) : found.OrderBy(value, Values);
        return new ListPage<T>(query.Offset, query.Limit, found.Count, [.. sorted.ThenBy(columns[0].Value, Values).Skip(query.Offset).Take(query.Limit)]);
    }

    /// <summary>A part of the text, ignoring case, or a pattern such as <c>orders.*</c>.</summary>
    private static bool Matches(string text, string search) => text.Contains(search, StringComparison.OrdinalIgnoreCase)
        || (search.AsSpan().ContainsAny('*', '>') && Wildcards.Covers(search, text));
}

/// <summary>The rows of one page, and the number of all rows that pass the search.</summary>
internal sealed record ListPage<T>(int Offset, int Limit, int Total, IReadOnlyList<T> Rows);
