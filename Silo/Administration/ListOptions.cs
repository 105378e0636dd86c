using System.CommandLine;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Administration;

/// <summary>The options of a command that lists thousands of rows.</summary>
internal sealed class ListOptions<TColumn>
    where TColumn : struct, Enum
{
    private const int DefaultLimit = 100;

    private readonly Argument<string?> _search = new("search") { Description = "A part of the name (default: all)", DefaultValueFactory = static _ => null };
    private readonly Option<string?> _sort;
    private readonly Option<bool> _reverse = new("--reverse") { Description = "The other way round" };
    private readonly Option<int> _offset = new("--offset") { Description = "Rows to skip" };
    private readonly Option<int> _limit = new("--limit") { Description = "Maximum number of rows", DefaultValueFactory = static _ => DefaultLimit };
    private readonly TColumn[] _texts;

    /// <param name="usual">The column to sort by if none is named.</param>
    /// <param name="texts">Columns that go from A to Z.</param>
    /// <param name="numbers">Columns that begin with the largest or worst.</param>
    public ListOptions(TColumn usual, TColumn[] texts, TColumn[] numbers)
    {
        _texts = texts;
        _sort = new("--sort")
        {
            Description = "The column to sort by; of numbers the largest comes first",
            DefaultValueFactory = _ => RequestText.NameOf(usual),
        };
        _sort.AcceptOnly([.. texts, .. numbers]);
    }

    public Command Create(string description) =>
        new("list", description) { Aliases = { "ls" }, Arguments = { _search }, Options = { _sort, _reverse, _offset, _limit } };

    public TQuery Read<TQuery>(ParseResult parse)
        where TQuery : ListQuery<TColumn>, new()
    {
        var column = parse.GetChoice<TColumn>(_sort)!.Value;
        return new TQuery
        {
            Search = parse.GetValue(_search),
            Sort = column,
            Order = _texts.Contains(column) == parse.GetValue(_reverse) ? SortOrder.Desc : SortOrder.Asc,
            Offset = parse.GetValue(_offset),
            Limit = parse.GetValue(_limit),
        };
    }
}
