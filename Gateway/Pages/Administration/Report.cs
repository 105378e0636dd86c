using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The envelope of every page under <c>/bayou</c>: which server answered, and when.</summary>
internal abstract record Report
{
    /// <summary>The server that answers.</summary>
    [JsonPropertyOrder(-2)]
    public string ServerId { get; init; } = "";

    [JsonPropertyOrder(-2)]
    [DataType(DataType.DateTime)]
    public string Now { get; init; } = "";
}

/// <summary>The envelope of a page that shows a part of a list.</summary>
internal abstract record PagedReport : Report
{
    /// <summary>Items left out at the beginning.</summary>
    [JsonPropertyOrder(-1)]
    public required int Offset { get; init; }

    /// <summary>Largest number of items on a page.</summary>
    [JsonPropertyOrder(-1)]
    public required int Limit { get; init; }

    /// <summary>Items on this page.</summary>
    [JsonPropertyOrder(-1)]
    public required int Count { get; init; }

    /// <summary>Items that pass the filters.</summary>
    [JsonPropertyOrder(-1)]
    public required int Total { get; init; }
}
