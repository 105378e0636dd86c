using System.CommandLine;

namespace Bayou.Silo.Administration;

/// <summary>The options of a command that lists thousands of rows.</summary>
internal sealed class ListOptions
{
    private const int DefaultLimit = 100;

    private readonly Argument<string?> _search = new("search") { Description = "A part of the name (default: all)", DefaultValueFactory = static _ => null };
    private readonly Option<string> _sort;
    private readonly Option<bool> _reverse = new("--reverse") { Description = "The other way round" };
    private readonly Option<int> _offset = new("--offset") { Description = "Rows to skip" };
    private readonly Option<int> _limit = new("--limit") { Description = "Maximum number of rows", DefaultValueFactory = static _ => DefaultLimit };
    private readonly string[] _texts;

    /// <param name="usual">The column to sort by if none is named.</param>
    /// <param name="texts">Columns that go from A to Z.</param>
    /// <param name="numbers">Columns that begin with the largest or worst.</param>
    public ListOptions(string usual, string[] texts, string[] numbers)
    {
        _texts = texts;
        _sort = new("--sort") { Description = "The column to sort by; of numbers the largest comes first", DefaultValueFactory = _ => usual };
        _sort.AcceptOnlyFromAmong([.. texts, .. numbers]);
    }

    public Command Create(string description) =>
        new("list", description) { Aliases = { "ls" }, Arguments = { _search }, Options = { _sort, _reverse, _offset, _limit } };

    public Dictionary<string, object?> Read(ParseResult parse) => new()
    {
        ["search"] = parse.GetValue(_search),
        ["sort"] = parse.GetValue(_sort),
        ["order"] = _texts.Contains(parse.GetValue(_sort)) == parse.GetValue(_reverse) ? "desc" : "asc",
        ["offset"] = parse.GetValue(_offset),
        ["limit"] = parse.GetValue(_limit),
    };
}
