using System.Globalization;
using Bayou.Gateway.SystemServices.Monitoring;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Queries that several pages under <c>/bayou</c> share.</summary>
internal static class AdministrationQuery
{
    /// <summary>Length at which pages truncate payloads and values.</summary>
    public const int MaxShownBytes = 16 * 1024;

    private const int DefaultLimit = 1024;
    private const int DefaultContentsLimit = 20;
    private const int MaxContentsLimit = 100;

    /// <summary>Reads the offset and limit of the requested page.</summary>
    public static (int Offset, int Limit) GetPage(this IQueryCollection query) =>
        (Math.Max(0, query.GetInt("offset")), query.GetInt("limit") is var limit and > 0 ? limit : DefaultLimit);

    /// <summary>Reads how many messages, keys or objects to show. The limit is low: each is read separately, and may be a megabyte.</summary>
    public static int GetContentsLimit(this IQueryCollection query) => query.GetInt("limit", DefaultContentsLimit) is var limit and >= 1 and <= MaxContentsLimit
        ? limit
        : throw new MonitoringQueryException($"The limit is between 1 and {MaxContentsLimit}");

    /// <summary>Whether a list shows what belongs to an account: always, unless the parameter <c>account</c> names another.</summary>
    public static bool Shows(this IQueryCollection query, string? account) => query["account"] is not [{ Length: > 0 } wanted] || wanted == account;

    /// <exception cref="MonitoringQueryException">The parameter is missing.</exception>
    public static string Require(this IQueryCollection query, string name) =>
        query[name] is [{ Length: > 0 } value] ? value : throw new MonitoringQueryException($"The request lacks {name}");

    /// <summary>Reads a time that begins with its year, as in 2026-01-31T14:00Z; without a zone it is UTC.</summary>
    public static bool TryReadTime(string text, out DateTimeOffset time)
    {
        time = default;
        return text is [_, _, _, _, '-', ..] && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out time);
    }

    /// <summary>Reads the <c>state</c> parameter; false if it is not given.</summary>
    /// <exception cref="MonitoringQueryException">There is no such state.</exception>
    public static bool TryGetState<T>(this IQueryCollection query, IReadOnlyDictionary<string, T> states, out T? found)
    {
        found = default;
        string? state = query["state"];
        if (string.IsNullOrEmpty(state))
        {
            return false;
        }

        return states.TryGetValue(state, out found)
            ? true
            : throw new MonitoringQueryException($"There is no state \"{state}\". Allowed are: {string.Join(", ", states.Keys)}");
    }
}
