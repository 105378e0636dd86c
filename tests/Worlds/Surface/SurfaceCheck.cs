using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Bayou.Worlds.Surface;

/// <summary>Holds the usage of worlds against the server's surface and against <c>Undrawn.txt</c>, which excuses parts of it with a reason.</summary>
internal sealed class SurfaceCheck
{
    private readonly List<SurfaceItem> _undrawn = ServerSurface.Read();
    private readonly HashSet<string> _used = [];

    public SurfaceCheck() => Total = _undrawn.Count;

    /// <summary>Names in which <c>*</c> stands for any text, each with its reason.</summary>
    public static IReadOnlyList<(string Pattern, string Reason)> Excuses { get; } = ReadExcuses();

    public int Total { get; }

    /// <summary>Names of the parts that no world has used so far.</summary>
    public IEnumerable<string> Undrawn => _undrawn.Select(static item => item.Name);

    public IEnumerable<string> Unexcused => Undrawn.Where(static name => !Excuses.Any(excuse => Covers(excuse.Pattern, name)));

    public static bool Covers(string pattern, string name) => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false);

    public void Add(IEnumerable<string> used)
    {
        var news = used.Where(_used.Add)
            .Select(static entry => entry.Split(' ', 2) is ["key", var path] ? ServerSurface.SettingOf(path.Split('\t')) : entry).ToHashSet();
        _undrawn.RemoveAll(item => item.Sign is null
            ? news.Contains(item.Name)
            : news.Count > 0 && news.Any(new Regex(item.Sign, RegexOptions.None, Regex.InfiniteMatchTimeout).IsMatch));
    }

    /// <summary>A paragraph of the list is a reason behind <c>#</c>, and the lines that it excuses.</summary>
    private static List<(string, string)> ReadExcuses()
    {
        using var list = new StreamReader(typeof(SurfaceCheck).Assembly.GetManifestResourceStream("Undrawn.txt")!);
        return
        [
            .. from paragraph in list.ReadToEnd().Split("\n\n")
               let lines = paragraph.Split('\n', StringSplitOptions.RemoveEmptyEntries)
               from line in lines
               where line[0] != '#'
               select (line, string.Join(' ', lines.Where(static line => line[0] == '#').Select(static line => line[1..].Trim()))),
        ];
    }
}
