using System.ComponentModel.DataAnnotations;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The query of a page without parameters.</summary>
public sealed record NoQuery;

/// <summary>The query of a page that shows a part of a list.</summary>
public record PagedQuery
{
    private const int DefaultLimit = 1024;

    /// <summary>Left out at the beginning.</summary>
    public int Offset { get; init => field = Math.Max(0, value); }

    /// <summary>Shown at most; 1024 if missing.</summary>
    public int Limit { get; init => field = value > 0 ? value : DefaultLimit; } = DefaultLimit;
}

/// <summary>The query of a list that can be searched and sorted.</summary>
/// <typeparam name="TColumn">The columns to sort by, the usual one first.</typeparam>
public abstract record ListQuery<TColumn> : PagedQuery
    where TColumn : struct, Enum
{
    /// <summary>A part of a name, ignoring case, or a pattern with * and &gt;.</summary>
    public string? Search { get; init; }

    [UnknownChoice("There is no column")]
    public TColumn Sort { get; init; }

    public SortOrder Order { get; init; }
}

public enum SortOrder
{
    Asc,
    Desc,
}

/// <summary>The query of a page with messages, keys or objects.</summary>
public abstract record ContentsQuery
{
    /// <summary>Length at which pages truncate payloads and values.</summary>
    internal const int MaxShownBytes = 16 * 1024;

    // The limit is low, since each item is read separately and may be a megabyte.

    /// <summary>Shown at most; 20 if missing.</summary>
    [Range(1, 100)]
    public int Limit { get; init; } = 20;
}

/// <summary>The query of a list that can be narrowed to one account.</summary>
internal interface IAccountQuery
{
    /// <summary>Only what belongs to this account.</summary>
    string? Account { get; }
}

internal static class AccountQueries
{
    /// <summary>Whether a list shows what belongs to an account: always, unless the query names another.</summary>
    public static bool Shows(this IAccountQuery query, string? account) => query.Account is null || query.Account == account;
}
